/**
 * Offers the backup job that guests lack, since a guest without backups can't be failed over. `init` shows the job and its
 * cost, asks, and creates it as root.
 */
import { jobCommand } from '../../decide/backups/jobs.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../errors.ts';
import { planText } from '../../install/backup-job-text.ts';
import { planJob, type Job } from '../../install/backup-job.ts';
import type { PveApi } from '../../pve/api.ts';
import { listed } from '../../text.ts';
import { agreed } from '../ask.ts';
import { surveyForJob, type JobRequest } from './backup-survey.ts';
import type { InitContext } from './types.ts';

export interface JobOffer extends JobRequest {
  /** Does the work as root; null: `init` has neither root's session nor anybody to ask for the password. */
  readonly asRoot: ((work: (root: PveApi) => Promise<void>) => Promise<void>) | null;
  /** True when `asRoot` asks for the password. */
  readonly asksPassword: boolean;
}

/**
 * Creates or extends a job, or else prints the commands or the obstacle. `init` continues either way, so this throws PveError
 * only when interrupted. Returns whether a job was changed.
 */
export async function offerJob(api: PveApi, offer: JobOffer, context: InitContext): Promise<boolean> {
  const { invocation, tell } = context;
  const { signal } = invocation;
  try {
    const survey = await surveyForJob(api, offer, context);
    if (survey === null) return false;
    tell(`\nNo backup job covers ${listed(survey.uncovered, 10)}. A failover needs a backup.`);
    if ('obstacle' in survey) {
      tell(survey.obstacle);
      return false;
    }
    const { facts, node } = survey;
    const plan = planJob(facts);
    for (const line of planText(plan, facts)) tell(line);
    const { job } = plan;
    if (job === null) return false;
    if (offer.asRoot === null || !(await isWanted(job, plan.free !== null, offer, context))) {
      tell('To do this later, run as root on a node:');
      for (const volid of job.protect)
        tell(`  \`pvesh set /nodes/${node}/storage/${offer.storage}/content/${volid} --protected 1\``);
      tell(`  \`${jobCommand(job.change)}\``);
      return false;
    }
    await offer.asRoot(async (root) => {
      for (const volid of job.protect) await root.protectBackup(node, volid, true, { signal });
      await root.accounts.setBackupJob(job.change, { signal });
    });
    tell(`${job.change.isNew ? 'Created' : 'Extended'} the backup job ${job.change.id}.`);
    return true;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    tell(`No backup job was changed: ${messageOf(error)}`);
    return false;
  }
}

/** `--yes` and the default answer accept only a job that is known to fit, deletes nothing, and overrides nobody's exclusion. */
async function isWanted(
  { change, excluded, prune }: Job,
  isKnownToFit: boolean,
  { asksPassword }: JobOffer,
  { asker, flags }: InitContext,
): Promise<boolean> {
  const isHarmless = isKnownToFit && prune.length === 0 && excluded.length === 0;
  if (flags.dryRun) return false;
  if (flags.yes || asker === null) return flags.yes && isHarmless;
  const question = change.isNew ? 'Create the job' : 'Extend the job';
  return agreed(asker, `${question}${asksPassword ? ", with root's password" : ''}?`, isHarmless);
}
