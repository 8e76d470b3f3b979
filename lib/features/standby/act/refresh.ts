/**
 * Refreshes a guest's standby: the new one is fully restored under another vmid before the old one is deleted. The
 * original is not touched.
 */

import { restoreWithRetry } from '../../../act/backup/restore-with-retry.ts';
import { remainsText } from '../../../act/copy/remove.ts';
import { detachFromSource } from '../../../act/copy/restore/detach.ts';
import { buildRestoreCall } from '../../../act/copy/restore/restore-call.ts';
import { readCopy } from '../../../act/copy/restore/restore-once.ts';
import { assertRestoredAsShown } from '../../../act/copy/root-config.ts';
import { withCleanupSignal } from '../../../act/operation/cleanup-signal.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { standbyJournals } from '../../../act/operation/journals.ts';
import { beginManualOperation, endManualOperation } from '../../../act/operation/manual-operation.ts';
import { CancelledError } from '../../../act/operation/outcome.ts';
import { setConfig } from '../../../act/operation/read-back.ts';
import { failoverUnderWay } from '../../../act/operation/running.ts';
import { quorateApi, runStep, type OperationContext, type Step } from '../../../act/operation/steps.ts';
import { runTask } from '../../../act/operation/task.ts';
import { yieldingToFailover } from '../../../act/operation/yield-to-failover.ts';
import { guestLabel, storedKind } from '../../../model/cluster/guest-kind.ts';
import { withLinksDown, withoutMacs } from '../../../model/cluster/nets.ts';
import { DRILL_POOL } from '../../../model/cluster/roles.ts';
import { composeDescription, RETIRED_TAG, PROXWARDEN_TAG } from '../../../model/copies/lineage.ts';
import { STANDBY_TAG } from '../../../model/copies/standby.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';
import type { StepRecord } from '../../../model/operation.ts';
import {
  BlockedError,
  FailedError,
  messageOf,
  PveError,
  rethrowIfResumable,
  withSubject,
} from '../../../util/errors.ts';
import { formatAgo } from '../../../util/units.ts';
import { rootHookSetting } from '../../drill/decide/hazards.ts';
import { cleanUpRefresh, isStandbyComplete, READ_BACK_STEP } from './cleanup.ts';
import type { StandbyPlan } from './plan.ts';
import { standbyRemovalStep } from './remove.ts';

/**
 * Executes a plan and describes the result. Throws BlockedError if a failover has started, and FailedError if the
 * restore failed or was interrupted; the old standby is then unchanged.
 */
export async function refreshStandby(
  context: ActContext,
  guest: ProtectedGuest,
  plan: StandbyPlan,
): Promise<string> {
  const { make, old, none } = plan;
  if (make === null && old.length === 0)
    return none === null ? 'the standby is up to date' : `no standby: ${none}`;
  const failover = (): string | null => failoverUnderWay(context);
  const steps: Step[] = [
    ...(make === null
      ? []
      : [
          {
            name: 'restore',
            run: (c: OperationContext, r: StepRecord) =>
              restoreWithRetry(c, r, { ...make.copy, volid: make.volid }, () =>
                restore(c, r, make, failover),
              ),
          },
          { name: READ_BACK_STEP, run: (c: OperationContext) => readBack(c, make) },
        ]),
    ...old.map(standbyRemovalStep),
  ];
  const now = context.runtime.clock.now();
  const own = beginManualOperation(
    { ...context, operations: standbyJournals(context) },
    make?.guest ?? guest,
    {
      kind: 'standby',
      reason: 'standby refresh',
      action: null,
      data: {
        target: make === null ? null : { cluster: make.copy.cluster, node: make.copy.node },
        vmid: make?.copy.vmid ?? null,
        ...storedKind(make?.copy ?? {}),
        old: old.map(({ cluster, node, vmid, type, operation }) => ({
          cluster,
          node,
          vmid,
          ...storedKind({ type }),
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
          ? `delete ${old.map(({ vmid, type }) => guestLabel({ vmid, type })).join(', ')}`
          : `restore the backup from ${formatAgo(make.backup.at, now)} on ${make.copy.node} as standby ${guestLabel(make.copy)}`,
      steps: steps.map(({ name }) => name),
    },
  );
  try {
    for (const step of steps) {
      const real = failover();
      if (real !== null) throw new CancelledError(real);
      await runStep(own, step);
    }
  } catch (error) {
    rethrowIfResumable(error, undefined);
    const left = isStandbyComplete(own.op) ? null : await withCleanupSignal(own, cleanUpRefresh);
    const why = context.signal?.aborted === true ? 'interrupted' : messageOf(error);
    if (left === null) endManualOperation(own, error instanceof CancelledError ? 'cancelled' : 'failed', why);
    const rest = left ?? remainsText(own.op.data);
    const subject = `the standby of ${guest.name} was not refreshed`;
    const reason = `${why}${rest === undefined ? '' : `; ${rest}`}`;
    throw error instanceof CancelledError
      ? new BlockedError(...withSubject(subject, reason, { hint: 'repeat the refresh later' }))
      : new FailedError(
          ...withSubject(subject, reason, {
            hint: error instanceof PveError ? error.hint : undefined,
            cause: error,
          }),
        );
  }
  const deleted = own.op.steps.filter(({ name }) => name.startsWith('delete '));
  const text =
    make === null
      ? [...deleted.map(({ note }) => note), ...(none === null ? [] : [none])].join('; ')
      : [
          `standby ${guestLabel(make.copy)} on ${make.copy.node} is ready (backup from ${formatAgo(make.backup.at, now)})`,
          ...deleted.filter(({ result }) => result === 'kept').map(({ note }) => note),
        ].join('; ');
  endManualOperation(own, 'done', text);
  return text;
}

async function restore(
  context: OperationContext,
  record: StepRecord,
  { copy, volid, nets, backup }: NonNullable<StandbyPlan['make']>,
  failover: () => string | null,
): Promise<string> {
  const { op, runtime } = context;
  if (backup.archived === null) throw new FailedError(`the config in ${volid} has not been read`);
  const description = composeDescription({
    isFromBackup: true,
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
  const request = await buildRestoreCall(context, record, copy, backup.archived.config, {
    vmid: copy.vmid,
    volid,
    description,
    // The copy keeps these tags when it takes over.
    tags: [
      ...backup.archived.tags.filter((tag) => tag !== PROXWARDEN_TAG && tag !== RETIRED_TAG),
      STANDBY_TAG,
    ],
    nets: withLinksDown(withoutMacs(nets)),
    pool: DRILL_POOL,
  });
  await yieldingToFailover(context, record, copy.cluster, failover, () =>
    runTask(context, record, {
      ...copy,
      verb: 'restore',
      endsWithNode: true,
      work: { storage: backup.storage, bytes: backup.size },
      ...request,
    }),
  );
  return `${volid} restored on ${copy.node} as ${guestLabel(copy)}`;
}

/** Verifies the standby's actual config, regardless of what the requests returned. */
async function readBack(
  context: OperationContext,
  { copy, backup }: NonNullable<StandbyPlan['make']>,
): Promise<string> {
  const api = await quorateApi(context, copy.cluster);
  const detail = await readCopy(context, api, copy);
  const what = `${guestLabel(copy)} on ${copy.node}`;
  if (detail?.standby?.operation !== context.op.id)
    throw new FailedError(`${what} is not the standby that this operation restored`);
  const { standby, config } = detail;
  if (standby.onboot || !standby.cutOff)
    throw new FailedError(`${what} ${standby.onboot ? 'has onboot=1' : 'is not isolated from the network'}`);
  const path = config.mounts.find(({ kind }) => kind !== 'volume');
  const foreign = path?.key ?? rootHookSetting(config);
  if (foreign !== null) throw new FailedError(`${what} has access to its node through ${foreign}`);
  if (backup.archived !== null) assertRestoredAsShown(context, detail, backup.archived.config);
  // The protection flag came from the archive. From now on it means that an operator wants to keep the standby.
  if (detail.protection) await setConfig(context, api, detail, { protection: false });
  await detachFromSource(context, api, detail);
  return 'the standby is stopped, with onboot=0 and its network interfaces disconnected';
}
