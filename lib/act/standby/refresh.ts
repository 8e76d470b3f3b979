/**
 * Keeps a container's standby fresh: the new one is restored whole under another vmid before the old one is deleted. The
 * original is not touched.
 */
import { ctOrVm, kindOnly } from '../../model/guest-kind.ts';
import { ranAsRoot } from '../../decide/target/hazards.ts';
import { BlockedError, FailedError, messageOf, PveError, staysInHand, withSubject } from '../../errors.ts';
import type { Container } from '../../model/inventory.ts';
import { composeDescription, RETIRED_TAG, TAG } from '../../model/lineage.ts';
import { cutOff, withoutMacs } from '../../model/nets.ts';
import type { StepRecord } from '../../model/operation.ts';
import { STANDBY_TAG } from '../../model/standby.ts';
import { DRILL_POOL } from '../../roles.ts';
import { formatAgo } from '../../units.ts';
import { tryTwice } from '../backup/try-twice.ts';
import { readCopy } from '../copy/copy.ts';
import { takeOutMedia } from '../copy/media.ts';
import { restoring } from '../copy/restore-call.ts';
import { failoverUnderWay } from '../operation/running.ts';
import { standbysOf } from '../operation/journals.ts';
import type { ActContext } from '../operation/context.ts';
import { clearingUp } from '../operation/clear-up.ts';
import { beginByHand, endByHand } from '../operation/interrupted.ts';
import { Cancelled } from '../operation/outcome.ts';
import { setConfig } from '../operation/read-back.ts';
import { quorateApi, runStep, type OperationContext, type Step } from '../operation/steps.ts';
import { runTask } from '../operation/task.ts';
import { clearStandby, isWhole, WHOLE } from './clear.ts';
import type { StandbyPlan } from './plan.ts';
import { removal } from './remove.ts';
import { givingWay } from '../operation/give-way.ts';

/**
 * Carries a plan out, and describes the result. Throws BlockedError when a failover has begun meanwhile, and FailedError when
 * the restore has failed or was interrupted: then the old standby is as it was.
 */
export async function refreshStandby(
  context: ActContext,
  container: Container,
  plan: StandbyPlan,
): Promise<string> {
  const { make, old, none } = plan;
  if (make === null && old.length === 0)
    return none === null ? 'has a standby of its newest backup' : `has no standby: ${none}`;
  const failover = (): string | null => failoverUnderWay(context);
  const steps: Step[] = [
    ...(make === null
      ? []
      : [
          {
            name: 'restore',
            run: (c: OperationContext, r: StepRecord) =>
              tryTwice(c, r, { ...make.copy, volid: make.volid }, () => restore(c, r, make, failover)),
          },
          { name: WHOLE, run: (c: OperationContext) => readBack(c, make) },
        ]),
    ...old.map(removal),
  ];
  const now = context.runtime.clock.now();
  const own = beginByHand(
    { ...context, operations: standbysOf(context) },
    make?.container ?? container,
    {
      kind: 'standby',
      reason: 'its standby is kept fresh',
      action: null,
      data: {
        target: make === null ? null : { cluster: make.copy.cluster, node: make.copy.node },
        vmid: make?.copy.vmid ?? null,
        ...kindOnly(make?.copy ?? {}),
        old: old.map(({ cluster, node, vmid, type, operation }) => ({
          cluster,
          node,
          vmid,
          ...kindOnly({ type }),
          operation,
        })),
        volid: make?.backup.volid ?? null,
        backupAt: make?.backup.at ?? null,
        backupSize: make?.backup.size ?? null,
      },
    },
    {
      what:
        make === null
          ? `delete ${old.map(({ vmid, type }) => ctOrVm({ vmid, type })).join(', ')}`
          : `restore the backup of ${formatAgo(make.backup.at, now)} on ${make.copy.node} as ${ctOrVm(make.copy)}, as a standby`,
      steps: steps.map(({ name }) => name),
    },
  );
  try {
    for (const step of steps) {
      const real = failover();
      if (real !== null) throw new Cancelled(real);
      await runStep(own, step);
    }
  } catch (error) {
    if (staysInHand(error, { signal: undefined })) throw error;
    const left = isWhole(own.op) ? null : await clearingUp(own, clearStandby);
    const why = context.signal?.aborted === true ? 'interrupted' : messageOf(error);
    if (left === null) endByHand(own, error instanceof Cancelled ? 'cancelled' : 'failed', why);
    const rest = left ?? own.op.data.remains;
    const subject = `the standby of ${container.name} is not refreshed`;
    const reason = `${why}${rest === undefined ? '' : `; ${rest}`}`;
    throw error instanceof Cancelled
      ? new BlockedError(...withSubject(subject, reason, { hint: 'refresh it again when that is over' }))
      : new FailedError(
          ...withSubject(subject, reason, {
            hint: error instanceof PveError ? error.hint : undefined,
            cause: error,
          }),
        );
  }
  const went = own.op.steps.filter(({ name }) => name.startsWith('delete '));
  const text =
    make === null
      ? [...went.map(({ note }) => note), ...(none === null ? [] : [none])].join('; ')
      : [
          `holds the backup of ${formatAgo(make.backup.at, now)}, as ${ctOrVm(make.copy)} on ${make.copy.node}`,
          ...went.filter(({ result }) => result === 'kept').map(({ note }) => note),
        ].join('; ');
  endByHand(own, 'done', text);
  return text;
}

async function restore(
  context: OperationContext,
  record: StepRecord,
  { copy, volid, nets, backup }: NonNullable<StandbyPlan['make']>,
  failover: () => string | null,
): Promise<string> {
  const { op, runtime } = context;
  if (backup.archived === null) throw new FailedError(`the config inside ${volid} has not been read`);
  const description = composeDescription({
    sentence: `a standby of ${op.container}, restored from ${volid}. It waits, stopped and without a network, for a failover to start it. Don't start it: then nobody refreshes it any more.`,
    line: {
      container: op.container,
      cluster: copy.cluster,
      node: copy.node,
      vmid: copy.vmid,
      source: volid,
      backupAt: backup.at,
      operation: op.id,
      at: Math.round(runtime.clock.now()),
      nets: { ...nets },
    },
    previous: backup.archived.description,
  });
  const request = restoring(context, record, copy, backup.archived.config, {
    vmid: copy.vmid,
    volid,
    description,
    // The copy keeps these tags when it takes over.
    tags: [...backup.archived.tags.filter((tag) => tag !== TAG && tag !== RETIRED_TAG), STANDBY_TAG],
    nets: cutOff(withoutMacs(nets)),
    pool: DRILL_POOL,
  });
  await givingWay(context, record, copy.cluster, failover, () =>
    runTask(context, record, {
      ...copy,
      verb: 'restore',
      endsWithNode: true,
      work: { storage: backup.storage, bytes: backup.size },
      ...request,
    }),
  );
  return `${volid} restored on ${copy.node} as ${ctOrVm(copy)}`;
}

/** Checks that the standby is as it should be, whatever the requests were answered. */
async function readBack(
  context: OperationContext,
  { copy }: NonNullable<StandbyPlan['make']>,
): Promise<string> {
  const api = await quorateApi(context, copy.cluster);
  const there = await readCopy(context, api, copy);
  const what = `${ctOrVm(copy)} on ${copy.node}`;
  if (there?.standby?.operation !== context.op.id) throw new FailedError(`${what} is not what was restored`);
  const { standby, config } = there;
  if (standby.onboot || !standby.cutOff)
    throw new FailedError(`${what} ${standby.onboot ? 'has onboot=1' : 'is not cut off from the network'}`);
  const path = config.mounts.find(({ kind }) => kind !== 'volume');
  const foreign = path?.key ?? ranAsRoot(config);
  if (foreign !== null) throw new FailedError(`${what} has ${foreign} of its node`);
  // The protection came with the archive. From now on it means that a person wants to keep the standby.
  if (there.protection) await setConfig(context, api, there, { protection: false });
  await takeOutMedia(context, api, there);
  return `it waits: stopped, onboot=0, its network cards cut off`;
}
