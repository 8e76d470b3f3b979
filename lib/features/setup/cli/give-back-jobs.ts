/** Part of `uninstall`: enables the jobs that `init` has disabled, and names the guests that are left without backups. */

import { jobCommand, jobsCovering } from '../../../decide/backups/job-coverage.ts';
import type { BackupJob, JobChange } from '../../../model/cluster/storage.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { State } from '../../../model/state/state.ts';
import type { PveReads } from '../../../pve/api.ts';
import { rethrowUnlessExpected } from '../../../util/errors.ts';
import { groupBy } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';
import {
  givingBack,
  isReplaced,
  jobSettingsOf,
  newJobAdvice,
  sizeChecks,
  stepsBeforeRun,
  type BackupStock,
} from '../../keeper/decide/jobs.ts';
import { readBackupStock } from '../../keeper/observe/stock.ts';

interface Removal {
  readonly api: PveReads;
  /** The cluster's guests in the inventory. */
  readonly guests: readonly ProtectedGuest[];
  readonly state: Pick<State, 'containers'>;
  /** The token may not change a job. */
  readonly changeAsRoot: (change: JobChange) => Promise<void>;
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
}

/** Asks nothing, since the package's removal has no terminal. Throws PveError. */
export async function giveBackJobs(removal: Removal): Promise<void> {
  const { api, guests, state, log, signal } = removal;
  const hadNightly = guests.some(({ backup }) => backup.copy?.nightly === true);
  if (!hadNightly && !(await api.inspect.backupJobs({ signal })).some(isReplaced)) return;
  const stock = await readBackupStock(api, signal);
  for (const job of stock.jobs) if (!job.enabled) log(await giveBack(job, stock, removal));
  const served = guests.filter(({ backup: { copy } }) => copy?.nightly === true && copy.keep > 0);
  const missed = served.flatMap((guest) => {
    const { vmid } = state.containers[guest.name]?.current ?? guest;
    const copy = stock.guests.find((each) => each.vmid === vmid);
    // A second job on the same storage would prune the archives of one that the owner is about to enable.
    const jobs = stock.jobs.map((job) => ({
      ...job,
      enabled: job.enabled || job.storage === jobSettingsOf(guest).storage,
    }));
    return copy === undefined || jobsCovering(copy, jobs).length > 0 ? [] : { guest, vmid };
  });
  for (const same of groupBy(missed, ({ guest }) => JSON.stringify(jobSettingsOf(guest))).values()) {
    const advice = newJobAdvice(
      same.map(({ vmid }) => vmid),
      jobSettingsOf(same[0]?.guest),
      stock,
    );
    log(
      `No job backs up ${listed(
        same.map(({ guest }) => guest.name),
        Infinity,
      )}. To create one, ${advice}. Nothing stops a job before its disk is full.`,
    );
  }
}

async function giveBack(
  job: BackupJob,
  stock: BackupStock,
  { changeAsRoot, signal }: Removal,
): Promise<string> {
  const { id } = job;
  const isOnNodes = stock.storages.some(({ storage, shared }) => storage === job.storage && !shared);
  const mayFill = isOnNodes || isReplaced(job);
  const [first, checks] = mayFill ? [stepsBeforeRun(job, stock), sizeChecks(job, stock)] : [[], []];
  const steps = [
    ...first,
    ...checks,
    `run \`${jobCommand({ id, isNew: false, params: { enabled: '1' } })}\``,
  ];
  const advice = `To enable it, ${steps.join('; then ')}.`;
  // Version 0.4.0 left no mark.
  if (!isReplaced(job)) return `The backup job ${id} is disabled, and creates no backups. ${advice}`;
  if (first.length > 0)
    return `The backup job ${id} stays disabled, because its next run may fill a disk. ${advice}`;
  try {
    await changeAsRoot(givingBack(job));
    // One guest of unknown size must not cost all others their backups.
    return `The backup job ${id} is enabled again.${checks.map((check) => ` Before its next run, ${check}.`).join('')}`;
  } catch (error) {
    rethrowUnlessExpected(error, signal);
    return `The backup job ${id} is still disabled (${error.message}). ${advice}`;
  }
}
