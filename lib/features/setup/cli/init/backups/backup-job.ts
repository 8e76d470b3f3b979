/**
 * Offers the backup job that guests lack, since a guest without backups can't be failed over. `init` shows the job and
 * its cost, asks, and creates it as root.
 */

import { askYesNo } from '../../../../../cli/terminal/prompt.ts';
import { jobCommand } from '../../../../../decide/backups/job-coverage.ts';
import type { PveApi } from '../../../../../pve/api.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../../../../util/errors.ts';
import { listed, shellWord } from '../../../../../util/text.ts';
import { backupJobPlanText } from '../../../install/backup-job-text.ts';
import { planBackupJob, type PlannedBackupJob } from '../../../install/backup-job.ts';
import type { InitContext } from '../types.ts';
import { surveyForBackupJob, type BackupJobRequest } from './backup-survey.ts';

export interface BackupJobOffer extends BackupJobRequest {
  /** Runs `work` as root; null: `init` has no root session and can't prompt for the password. */
  readonly asRoot: ((work: (root: PveApi) => Promise<void>) => Promise<void>) | null;
  /** True when `asRoot` asks for the password. */
  readonly asksPassword: boolean;
}

/**
 * Creates or extends a job, or else prints the commands or the obstacle. `init` continues either way, so this throws
 * PveError only when interrupted. Returns whether a job was changed.
 */
export async function offerBackupJob(
  api: PveApi,
  offer: BackupJobOffer,
  context: InitContext,
): Promise<boolean> {
  const { invocation, log } = context;
  const { signal } = invocation;
  try {
    const survey = await surveyForBackupJob(api, offer, context);
    if (survey === null) return false;
    const names = listed(survey.uncovered, 10);
    log(
      offer.pair === undefined
        ? `\nNo backup job covers ${names}. A failover needs a backup.`
        : `\nNo job on ${offer.cluster} backs up ${names} to a storage that survives the node.`,
    );
    if ('obstacle' in survey) {
      log(survey.obstacle);
      return false;
    }
    const { facts, node } = survey;
    const plan = planBackupJob(facts);
    for (const line of backupJobPlanText(plan, facts)) log(line);
    const { job } = plan;
    if (job === null) return false;
    if (offer.asRoot === null || !(await confirmJob(job, plan.free !== null, offer, context))) {
      log(`To do this later, run as root on ${offer.pair === undefined ? 'a node' : offer.cluster}:`);
      for (const volid of job.protect)
        log(
          `  \`pvesh set ${shellWord(`/nodes/${node}/storage/${offer.storage}/content/${volid}`)} --protected 1\``,
        );
      log(`  \`${jobCommand(job.change)}\``);
      return false;
    }
    await offer.asRoot(async (root) => {
      for (const volid of job.protect) await root.protectBackup(node, volid, true, { signal });
      await root.accounts.setBackupJob(job.change, { signal });
    });
    log(`${job.change.isNew ? 'Created' : 'Extended'} the backup job ${job.change.id}.`);
    return true;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    log(`No backup job was changed: ${messageOf(error)}`);
    return false;
  }
}

/**
 * `--yes` and the default answer accept only a job that is known to fit, deletes nothing, and overrides no exclusion.
 */
async function confirmJob(
  { change, excluded, prune }: PlannedBackupJob,
  isKnownToFit: boolean,
  { asksPassword }: BackupJobOffer,
  { asker, flags }: InitContext,
): Promise<boolean> {
  const isHarmless = isKnownToFit && prune.length === 0 && excluded.length === 0;
  if (flags.dryRun) return false;
  if (flags.yes || asker === null) return flags.yes && isHarmless;
  const question = change.isNew ? 'Create the job' : 'Extend the job';
  return askYesNo(asker, `${question}${asksPassword ? ", with root's password" : ''}?`, isHarmless);
}
