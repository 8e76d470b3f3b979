/** Gives the backup jobs back after the last service is removed, and names what remains. The program may go next, so the advice needs only Proxmox VE. */

import { existsSync } from 'node:fs';
import { listGuestBackups } from '../../../act/backup/list.ts';
import { observeGuestsFresh } from '../../../act/operation/observe-fresh.ts';
import type { Invocation } from '../../../cli/command.ts';
import type { Session } from '../../../cli/session.ts';
import { printErr, printWarnings } from '../../../cli/terminal/print.ts';
import { isNightly } from '../../../decide/backups/nightly.ts';
import { copyName } from '../../../decide/copies/names.ts';
import { assess } from '../../../decide/decide.ts';
import { storageOf } from '../../../model/cluster/volid.ts';
import type { ProtectedGuest, Cluster } from '../../../model/inventory/inventory.ts';
import { InconclusiveError, rethrowUnlessExpected } from '../../../util/errors.ts';
import { groupBy } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import { deployKeyOf } from '../install/git.ts';
import { keptBackupsText } from '../install/kept-backups.ts';
import { giveBackJobs } from './give-back-jobs.ts';
import { withRootClient } from './init/access/update-privileges.ts';

export async function nameLeftovers(session: Session): Promise<void> {
  const { invocation, inventory, apis } = session;
  const { io, signal } = invocation;
  const key = deployKeyOf(inventory.dir);
  if (existsSync(key))
    printErr(io, `The deploy key ${key} remains. Delete it, and revoke it in the repository's settings.`);
  const guests = Object.values(inventory.guests).filter(({ mode }) => mode === 'protect');
  const nightly = guests.filter(isNightly).map(({ name }) => name);
  if (nightly.length > 0) printErr(io, `ProxWarden no longer backs up ${listed(nightly)} at night.`);
  for (const cluster of Object.values(inventory.clusters)) await returnJobs(session, cluster);
  await orWarn('list the old copies, backups and backup jobs that remain', invocation, async () => {
    await nameOldCopies(session, guests);
    await nameBackups(session, guests);
    for (const api of apis.values())
      for (const line of await keptBackupsText(api, signal)) printErr(io, line);
  });
}

async function returnJobs({ invocation, inventory, apis, state }: Session, cluster: Cluster): Promise<void> {
  const { io, signal } = invocation;
  const api = apis.get(cluster.name);
  // Without a root shell, there were no nightly backups.
  if (api === undefined || cluster.shell === null) return;
  const log = (text: string): void => printErr(io, text);
  const login = { asker: null, flags: { passwordFile: undefined }, invocation, log };
  await orWarn('check for disabled backup jobs, so do that in Datacenter > Backup', invocation, () =>
    giveBackJobs({
      api,
      guests: Object.values(inventory.guests).filter((guest) => guest.cluster === cluster.name),
      state: state.read(),
      changeAsRoot: (change) =>
        withRootClient(cluster, login, (root) => root.accounts.setBackupJob(change, { signal })),
      log,
      signal,
    }),
  );
}

async function nameOldCopies(session: Session, guests: readonly ProtectedGuest[]): Promise<void> {
  const { inventory, state } = session;
  const observation = await observeGuestsFresh(session, guests, { backups: false, services: false });
  const views = Object.values(observation.clusters);
  if (views.length > 0 && !views.some(({ quorate }) => quorate))
    throw new InconclusiveError('no node with quorum responds');
  const standbys = views.flatMap((view) => view.standbys ?? []);
  const lines = assess(inventory, observation, state.read()).flatMap(({ guest: { name }, copies }) => {
    const { current, superseded, pending, kept } = copies;
    const others = [
      ...superseded,
      ...pending,
      ...kept,
      ...standbys.filter(({ container }) => container === name),
    ];
    if (current === null || others.length === 0) return [];
    return `${name}: ${listed(
      others.map((copy) => copyName(copy)),
      Infinity,
    )} (in use: ${copyName(current)})`;
  });
  printList(
    session,
    'These old copies and standbys remain. Never start one beside the copy in use. Remove them in Proxmox VE once you no longer need their data.',
    lines,
  );
}

async function nameBackups(session: Session, guests: readonly ProtectedGuest[]): Promise<void> {
  const [unpruned, held]: [string[], string[]] = [[], []];
  for (const guest of guests)
    await orWarn(`list the backups of ${guest.name}`, session.invocation, async () => {
      const { backups, current } = await listGuestBackups(session, guest, { all: false });
      for (const backup of backups) if (backup.protected) held.push(`${guest.name}: ${backup.volid}`);
      const earlier = backups.filter((backup) => !backup.protected && backup.vmid !== current.vmid);
      for (const [place, { length }] of groupBy(
        earlier,
        ({ vmid, volid }) => `vmid ${vmid} on ${storageOf(volid)}`,
      ))
        unpruned.push(`${guest.name}: ${length} of ${place}`);
    });
  printList(
    session,
    'These backups of earlier copies remain until you delete them on their storage.',
    unpruned,
  );
  printList(
    session,
    'These backups stay protected, so no job prunes them. To release one, use "Change Protection" on its storage.',
    held,
  );
}

function printList({ invocation: { io } }: Session, heading: string, lines: readonly string[]): void {
  if (lines.length > 0) printErr(io, heading);
  for (const line of lines) io.err(`  ${line}`);
}

/** The service is gone by now, so a failure must not keep the package. */
export async function orWarn(
  what: string,
  { io, signal }: Invocation,
  work: () => Promise<void>,
): Promise<void> {
  try {
    await work();
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    printWarnings(io, [`cannot ${what}: ${error.message}`]);
  }
}
