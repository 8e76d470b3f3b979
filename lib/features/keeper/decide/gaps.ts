/** Finds the guests that used to get backups from ProxWarden, or from a job that it has disabled, and now get none. Pure. */

import { jobsCovering } from '../../../decide/backups/job-coverage.ts';
import { failedNight, isNightly, nightAround } from '../../../decide/backups/nightly.ts';
import { parseBackupNotes } from '../../../decide/backups/notes.ts';
import { isVmidOfGuest } from '../../../decide/copies/clusters-and-vmids.ts';
import type { GuestView } from '../../../model/cluster/guest-view.ts';
import { roleOf } from '../../../model/copies/guest-role.ts';
import { RETIRED_TAG } from '../../../model/copies/lineage.ts';
import type { Inventory, ProtectedGuest } from '../../../model/inventory/inventory.ts';
import { labelWithName } from '../../../model/rehearsal.ts';
import type { BackupGaps, UnsavedRecord } from '../../../model/state/nightly.ts';
import type { GuestState, State } from '../../../model/state/state.ts';
import type { TaskListEntry } from '../../../pve/replies/guest.ts';
import { HOUR_MS } from '../../../util/units.ts';
import { isReplaced, jobSettingsOf, newJobAdvice, type BackupStock } from './jobs.ts';

/** A guest may wait this long for its turn, and longer while other backups of its node keep arriving. */
const PATIENCE_MS = { idle: 6 * HOUR_MS, working: 20 * HOUR_MS } as const;

/** The guests that have neither nightly backups nor a job. */
export function abandonedGuests(
  inventory: Pick<Inventory, 'guests'>,
  state: Pick<State, 'containers'>,
  cluster: string,
  stock: BackupStock,
): BackupGaps['abandoned'] {
  const entries = Object.values(inventory.guests).filter((guest) => guest.cluster === cluster);
  return stock.guests.flatMap((copy) => {
    const { vmid } = copy;
    const guest = entries.find((each) => (state.containers[each.name]?.current ?? each).vmid === vmid);
    const isSpare = !isInUse(copy) || entries.some((each) => isVmidOfGuest(each, cluster, vmid));
    if (guest === undefined ? isSpare : isNightly(guest)) return [];
    // The alert is sent once, so it waits until the archives on the guest's node can be counted for its command.
    if (!stock.storages.some(({ node, active }) => node === copy.node && active)) return [];
    const replaced = stock.jobs.filter(isReplaced);
    if (
      jobsCovering(copy, stock.jobs).length > 0 ||
      replaced.some(({ excluded = [] }) => excluded.includes(vmid))
    )
      return [];
    const job = replaced.find(({ guests }) => guests.includes(vmid));
    const hadOurs = stock.archives.some((each) => {
      const notes = parseBackupNotes(each.notes);
      return notes !== null && (each.vmid === vmid || notes.container === guest?.name);
    });
    if (job === undefined && !hadOurs) return [];
    return {
      container: guest?.name ?? null,
      label: labelWithName(copy),
      text: `${whyNotNightly(guest)}, and ${job === undefined ? 'no job backs it up' : `ProxWarden has disabled the job ${job.id}`}`,
      next: `to give it a job, ${newJobAdvice([vmid], jobSettingsOf(guest), stock)}`,
    };
  });
}

/** Old copies, standbys and test copies need no backups. A guest keeps its tag when it leaves the inventory. */
function isInUse(copy: GuestView): boolean {
  if (copy.template || copy.tags.includes(RETIRED_TAG)) return false;
  const role = roleOf(copy);
  return role === 'other' || (role === 'copy' && copy.status === 'running');
}

function whyNotNightly(guest: ProtectedGuest | undefined): string {
  if (guest === undefined) return 'the inventory does not list it';
  if (guest.mode !== 'protect') return `\`mode: ${guest.mode}\` ends its nightly backups`;
  return guest.backup.copy?.keep === 0
    ? 'no node has the space to keep its archives'
    : 'its nightly backups are turned off';
}

export function backUpAdvice({ name, backup }: ProtectedGuest): string {
  return `run \`proxwarden backup ${name}\`${backup.mode === 'stop' ? ', which stops the guest meanwhile' : ''}`;
}

interface LateBackup {
  readonly guest: ProtectedGuest;
  readonly record: GuestState;
  readonly node: string;
  /** The backups that run on that node. */
  readonly tasks: readonly Pick<TaskListEntry, 'ours'>[];
  readonly since: number;
}

/** Why a nightly backup is missing although none has reported a failure; null: it may still come. */
export function whyLate(
  { guest, record, node, tasks, since }: LateBackup,
  now: number,
): UnsavedRecord | null {
  if (now - since < (tasks.some(({ ours }) => ours) ? PATIENCE_MS.working : PATIENCE_MS.idle)) return null;
  // Any backup of this night ends the alert.
  const at = nightAround(now).since;
  if (tasks.length > 0)
    return {
      at,
      text: `another backup has kept ${node} busy`,
      next: `check the running backup in the task list of ${node}`,
    };
  if (record.nightly?.cause !== undefined) return failedNight(guest, record.nightly, at);
  return record.verdict?.kind === 'unhealthy'
    ? {
        at,
        text: 'one night was skipped, because the guest fails its checks',
        next: `if the guest works, correct its checks, and ${backUpAdvice(guest)}`,
      }
    : { at, text: 'the nightly backup did not take place', next: backUpAdvice(guest) };
}
