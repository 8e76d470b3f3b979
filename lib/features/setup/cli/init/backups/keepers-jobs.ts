/** Offers to disable the jobs that write to the nodes' system disks, since nothing stops them before a disk is full. */

import { SYSTEM_STORAGE } from '../../../../../decide/backups/archive-space.ts';
import { isCreatedByInit, jobCommand } from '../../../../../decide/backups/job-coverage.ts';
import type { BackupJob } from '../../../../../model/cluster/storage.ts';
import { counted, listed } from '../../../../../util/text.ts';
import { jobRetention, retentionText } from '../../../../doctor/decide/backups/retention.ts';
import { replacing, specialtyOf } from '../../../../keeper/decide/jobs.ts';
import { askOrDecline } from '../ask.ts';
import type { InitContext } from '../types.ts';
import { guestsDependingOn, planKeepers, type KeeperPlan, type KeeperSurvey } from './keepers-plan.ts';

/** The job of version 0.3.0 goes with the plan. An owner's job goes only if the owner says so. */
export async function planWithoutJobs(survey: KeeperSurvey, context: InitContext): Promise<KeeperPlan> {
  const { log } = context;
  const unguarded = survey.jobs.filter(
    (job) =>
      job.enabled && job.storage === survey.from && (job.storage === SYSTEM_STORAGE || isCreatedByInit(job)),
  );
  let plan = planKeepers(survey, []);
  for (const job of unguarded) {
    const depending = guestsDependingOn(job, planKeepers(survey, [...plan.disabled, job]));
    const hazard = `The backup job ${job.id} writes to ${survey.from}, and nothing stops it before that disk is full.`;
    const specialty = specialtyOf(job);
    if (specialty !== null)
      log(`${hazard} It stays enabled, because it ${specialty}, which ProxWarden's backups would not do.`);
    else if (depending.length > 0)
      log(
        `${hazard} It stays enabled, because ${listed(depending.map(({ name, vmid }) => name || String(vmid)))} would get no other backups. To disable it anyway, run \`${jobCommand(replacing(job))}\`.`,
      );
    else if (isCreatedByInit(job) || (await isAgreed(job, hazard, plan, context)))
      plan = planKeepers(survey, [...plan.disabled, job]);
  }
  return plan;
}

function isAgreed(
  job: BackupJob,
  hazard: string,
  { survey, disabled }: KeeperPlan,
  context: InitContext,
): Promise<boolean> {
  const { keepsOne, guests } = planKeepers(survey, [...disabled, job]);
  const keep = keepsOne ? 1 : Math.min(...guests.map((guest) => guest.keep));
  const policy = jobRetention(job, survey.definitions) ?? null;
  const history = policy === null ? 'keeps all of its archives' : `has ${retentionText(policy)}`;
  const future = job.byVmid
    ? ''
    : ' A new guest would get no backups until you add it with `proxwarden init`.';
  context.log(
    `${hazard} ProxWarden can make those backups itself, but keeps only the last ${counted(keep, 'night')}, whereas the job ${history}. The existing archives stay, but ${survey.from} gets no new ones, so an off-site copy of its directory would grow old.${future}`,
  );
  return askOrDecline(context, `Disable the job ${job.id}?`, false);
}
