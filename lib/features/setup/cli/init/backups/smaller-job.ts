/** Finds the change of an owner's job that would leave space for more guests. It costs history, so only the owner makes it. */

import { jobCommand } from '../../../../../decide/backups/job-coverage.ts';
import type { GuestView } from '../../../../../model/cluster/guest-view.ts';
import type { BackupJob, BackupView } from '../../../../../model/cluster/storage.ts';
import { counted, listed } from '../../../../../util/text.ts';
import { jobRetention, maxRetainedCount } from '../../../../doctor/decide/backups/retention.ts';
import { specialtyOf } from '../../../../keeper/decide/jobs.ts';
import { guestsDependingOn, planKeepers, type KeeperPlan } from './keepers-plan.ts';

interface SmallerJob {
  /** The guests that still need the job; null: its selection stays. */
  readonly only: readonly GuestView[] | null;
  /** Null: its retention stays. */
  readonly keep: number | null;
  readonly pruned: readonly BackupView[];
  readonly plan: KeeperPlan;
}

/** The mildest change that protects the most guests; null: none protects more. */
export function smallerJobAdvice(plan: KeeperPlan): string | null {
  const { survey, disabled, keepers, shortages } = plan;
  if (shortages.size === 0) return null;
  const [best] = survey.jobs
    .filter((job) => job.enabled && job.storage === survey.from && !disabled.includes(job))
    .flatMap((job) => variantsOf(job, plan).map((variant) => ({ job, variant })))
    .filter(({ variant }) => [...keepers.keys()].every((name) => variant.plan.keepers.has(name)))
    .toSorted((a, b) => b.variant.plan.keepers.size - a.variant.plan.keepers.size);
  const gained = [...(best?.variant.plan.keepers.keys() ?? [])].filter((name) => !keepers.has(name));
  return best === undefined || gained.length === 0 ? null : adviceText(best.job, best.variant, gained);
}

function variantsOf(job: BackupJob, plan: KeeperPlan): SmallerJob[] {
  const policy = jobRetention(job, plan.survey.definitions) ?? null;
  const fewer = [3, 2, 1].filter((keep) => policy === null || keep < maxRetainedCount(policy));
  return [null, ...fewer].flatMap((keep) => {
    const forAll = suppose(job, plan, { only: null, keep });
    if (specialtyOf(job) !== null) return forAll;
    // The archives of the guests that stay in the job can displace further guests, which then have to stay too.
    for (let only: readonly GuestView[] = []; ;) {
      const limited = suppose(job, plan, { only, keep });
      const needed = new Set([...only, ...guestsDependingOn(job, limited.plan)]);
      if (needed.size === only.length) return only.length === 0 ? forAll : [forAll, limited];
      only = [...needed];
    }
  });
}

function suppose(
  job: BackupJob,
  { survey, disabled }: KeeperPlan,
  { only, keep }: Pick<SmallerJob, 'only' | 'keep'>,
): SmallerJob {
  const vmids = only?.map(({ vmid }) => vmid) ?? job.guests;
  const changed = {
    ...job,
    vmids,
    guests: vmids,
    retention: keep === null ? job.retention : { 'keep-last': keep },
  };
  const pruned = survey.guests.flatMap(({ vmid, node }) =>
    (survey.measured.get(node)?.archives ?? [])
      .filter(
        (each) =>
          each.vmid === vmid && vmids.includes(vmid) && each.storage === job.storage && !each.protected,
      )
      .toSorted((a, b) => b.at - a.at)
      .slice(keep ?? Infinity),
  );
  const jobs = survey.jobs.map((each) => (each === job ? changed : each));
  return { only, keep, pruned, plan: planKeepers({ ...survey, jobs }, disabled, pruned) };
}

function adviceText(
  { id }: BackupJob,
  { only, keep, pruned }: SmallerJob,
  gained: readonly string[],
): string {
  const params: Record<string, string> = {};
  const sentences = [
    `A smaller backup job ${id} would leave the space to protect ${listed(gained, Infinity)}.`,
  ];
  if (only !== null) {
    params['vmid'] = only.map(({ vmid }) => vmid).join(',');
    const names = listed(
      only.map(({ name, vmid }) => name || String(vmid)),
      Infinity,
    );
    sentences.push(
      `It would back up only ${names}, and no new guest. The others would get ProxWarden's nightly backups, with their shorter history.`,
    );
  }
  if (keep !== null) {
    params['prune-backups'] = `keep-last=${keep}`;
    sentences.push(
      `It would keep ${counted(keep, 'archive')} per guest${pruned.length === 0 ? '' : `, so you would lose ${counted(pruned.length, 'older archive')}`}.`,
    );
  }
  const again = pruned.length === 0 ? '' : ", now and after the job's next run";
  return `${sentences.join(' ')} If you accept that, run \`${jobCommand({ id, isNew: false, params })}\`, and then \`proxwarden init\`${again}.`;
}
