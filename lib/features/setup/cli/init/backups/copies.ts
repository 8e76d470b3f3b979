/** Offers to let the nodes of a cluster keep each other's backups, if some would fail with their node. */

import { editInventory, whyNotEditable, type FileEdit } from '../../../../../cli/edit-inventory.ts';
import { valueIn } from '../../../../../inventory/edit.ts';
import { DEFAULT_COPY, type ProtectedGuest } from '../../../../../model/inventory/inventory.ts';
import type { PveApi } from '../../../../../pve/api.ts';
import { BlockedError, FailedError, messageOf, rethrowUnlessExpected } from '../../../../../util/errors.ts';
import { groupBy } from '../../../../../util/lists.ts';
import { pollUntil } from '../../../../../util/poll.ts';
import { readRegularText } from '../../../../../util/read-file.ts';
import { counted, listed } from '../../../../../util/text.ts';
import { MINUTE_MS } from '../../../../../util/units.ts';
import {
  buildDoctorContext,
  type ClusterContext,
  type DoctorContext,
} from '../../../../doctor/decide/context.ts';
import { largeGuestsText, sizingLines } from '../../../../keeper/tell/layout-text.ts';
import { JOB_SCHEDULE } from '../../../install/backup-job.ts';
import { clusterServerInstruction } from '../../../install/pair-storage-text.ts';
import { PROXWARDEN_USER } from '../access/privileges.ts';
import { withRootClient } from '../access/update-privileges.ts';
import { askOrDefault } from '../ask.ts';
import type { SetupDiagnosis } from '../guided/setup.ts';
import { mayWriteNewKey } from '../new-keys.ts';
import type { InitContext } from '../types.ts';
import { guestsNeedingCopies, planCopies, type CopiesPlan } from './copies-plan.ts';

/** Returns whether anything was changed. The setup continues whatever happens. */
export async function offerBackupCopies(
  { inventory, facts }: SetupDiagnosis,
  context: InitContext,
): Promise<boolean> {
  const { asker, flags, invocation, log } = context;
  const doctor = buildDoctorContext(inventory, facts);
  let hasChanged = false;
  for (const cluster of doctor.clusters) {
    const names = guestsNeedingCopies(doctor, cluster);
    if (names.length === 0) continue;
    log(`\nNo backup of ${listed(names)} would survive the failure of the guest's node.`);
    if (flags.dryRun || (asker === null && !flags.yes)) {
      log("To let the nodes keep each other's backups, run `proxwarden init` at a terminal.");
      continue;
    }
    try {
      if (!mayWriteNewKey('backup.copy', inventory, context)) continue;
      hasChanged =
        (await withRootClient(cluster.config, context, (root) => offer(root, doctor, cluster, context))) ||
        hasChanged;
    } catch (error) {
      rethrowUnlessExpected(error, invocation.signal);
      log(
        `The nodes do not keep each other's backups yet: ${messageOf(error)} → ${error.hint ?? 'run `proxwarden init` again'}`,
      );
    }
  }
  return hasChanged;
}

async function offer(
  root: PveApi,
  doctor: DoctorContext,
  cluster: ClusterContext,
  context: InitContext,
): Promise<boolean> {
  const { invocation, log } = context;
  const plan = await planCopies(root, doctor, cluster, invocation);
  const { from, places, sizing, job, protect } = plan;
  const large = largeGuestsText(sizing);
  if (large !== null) {
    const { text, commands } = clusterServerInstruction();
    log(`${large} ${text}`);
    for (const command of commands) invocation.io.err(`  ${command}`);
  }
  const edits = editsOf(plan, cluster.config.file);
  const hasWork = edits.length > 0 || job !== null || places.some(({ params }) => params !== null);
  if (sizing.fitting.length === 0 || !hasWork) return false;
  const refusal = whyNotEditable(edits);
  if (refusal !== null) throw new BlockedError(refusal);
  log(`The nodes can copy each other's newest archives from ${from}:`);
  for (const line of sizingLines(sizing, places)) log(line);
  if (job !== null)
    log(
      `  the new job ${job.id} backs up to ${from} at ${JOB_SCHEDULE}, with ${job.params['prune-backups'] ?? ''}`,
    );
  if (protect.length > 0)
    log(`  ${counted(protect.length, 'existing archive')} will be protected from that job`);
  log('This is no off-site backup. A fire or a theft can destroy all nodes.');
  if (!(await askOrDefault(context, "Let the nodes keep each other's backups?", true))) return false;
  await apply(root, plan, cluster.facts.tokenId ?? PROXWARDEN_USER, context);
  // The inventory is changed last, since a run must be able to read each storage that it lists.
  editInventory(edits);
  log(`The nodes now keep each other's backups in ${listed(places.map(({ storage }) => storage))}.`);
  log('A guest is protected only once its first archive has arrived there, which `proxwarden audit` shows.');
  return true;
}

/** Each step can be repeated after an interruption. Throws FailedError and PveError. */
async function apply(
  root: PveApi,
  { from, places, job, protect }: CopiesPlan,
  tokenId: string,
  { invocation: { runtime, signal } }: InitContext,
): Promise<void> {
  for (const { params } of places) if (params !== null) await root.accounts.addStorage(params, { signal });
  for (const storage of [from, ...places.map((place) => place.storage)])
    // A token has only the privileges that its user has too.
    for (const who of new Set([tokenId.replace(/!.*/, ''), tokenId]))
      await root.accounts.grant(
        { path: `/storage/${storage}`, role: 'ProxWardenStore', who, propagate: true },
        { signal },
      );
  const inactive = await pollUntil(runtime.clock, signal, {
    what: 'the new storages to become active',
    everyMs: 2_000,
    limitMs: MINUTE_MS,
    async read() {
      const { storages } = await root.resources({ signal });
      return places.filter(
        (place) => !storages.some(({ storage, active }) => storage === place.storage && active),
      );
    },
    isDone: (left) => left.length === 0,
  });
  if (inactive[0] !== undefined)
    throw new FailedError(`${inactive[0].storage} has not become active`, {
      hint: `check \`pvesm status\` on ${inactive[0].node}, and run \`proxwarden init\` again`,
    });
  for (const { node, volid } of protect) await root.protectBackup(node, volid, true, { signal });
  if (job !== null) await root.accounts.setBackupJob(job, { signal });
}

/** Edits `backup.storage` where each guest gets it from: its own entry, or the defaults in its file or the cluster's. */
function editsOf({ lists, from, sizing: { keep } }: CopiesPlan, mainFile: string): FileEdit[] {
  const sectionOf = ({ file, name }: ProtectedGuest): Pick<FileEdit, 'file' | 'path'> => {
    const own = { file, path: ['guests', name, 'backup'] };
    const sections = [own, ...[file, mainFile].map((each) => ({ file: each, path: ['defaults', 'backup'] }))];
    return (
      sections.find((each) => valueIn(readRegularText(each.file), [...each.path, 'storage']) !== undefined) ??
      own
    );
  };
  return [...groupBy(lists, ([guest]) => JSON.stringify(sectionOf(guest))).values()].flatMap(([first]) => {
    if (first === undefined) return [];
    const [guest, storages] = first;
    const { file, path } = sectionOf(guest);
    const copy = { from, ...(keep === DEFAULT_COPY.keep ? {} : { keep }) };
    return [
      { file, path: [...path, 'storage'], set: storages, comment: 'each node has its own storage' },
      ...(guest.backup.copy === undefined ? [{ file, path: [...path, 'copy'], set: copy }] : []),
    ];
  });
}
