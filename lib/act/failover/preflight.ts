/** Checks right before an operation does anything whether it is still wanted, and still possible. */
import { ctOrVm } from '../../model/guest-kind.ts';
import { decide } from '../../decide/decide.ts';
import { withoutOwnCount } from '../../decide/limits.ts';
import { incarnationKey } from '../../decide/copies/names.ts';
import type { Observation } from '../../model/observation.ts';
import type { FailoverAction, Request } from '../../model/decision.ts';
import { place } from '../../decide/target/placement.ts';
import { targetName, volidIn } from '../../decide/copies/clusters-and-vmids.ts';
import { archiveOf } from '../../model/volid.ts';
import { hasBegun, pastSafeStep } from '../../model/phase.ts';
import { BlockedError, FailedError } from '../../errors.ts';
import { listenAhead } from '../../observe/services.ts';
import { clusterView } from '../../observe/view.ts';
import { busyContainers, promisedToOthers } from '../operation/running.ts';
import type { Copy } from '../copy/copy.ts';
import { quorateApi, type OperationContext } from '../operation/steps.ts';
import { Cancelled } from '../operation/outcome.ts';
import { observeClosely } from '../operation/observe-closely.ts';

/**
 * Decides again from fresh reads. Throws Cancelled when nothing needs to be done any more, and BlockedError when a gate fails
 * now or the situation has changed since the decision.
 */
export async function preflight(context: OperationContext, action: FailoverAction): Promise<string> {
  const { op, container, runtime, state } = context;
  listenBeforeFence(context, action);
  const observation = await observeClosely(context, container, { named: action.volid ?? undefined });
  const inventory = {
    ...context.inventory,
    containers: { ...context.inventory.containers, [container.name]: container },
  };
  const now = runtime.clock.now();
  const { underWay } = busyContainers(context);
  const [decision] = decide({
    inventory: { ...inventory, containers: { [container.name]: container } },
    neighbours: inventory.containers,
    observation,
    state: withoutOwnCount(state.read(), container.name, op.createdAt),
    now,
    busy: new Map(),
    underWay: underWay.filter((one) => one.operation !== op.id),
    request: requestOf(action, now),
    // The target was chosen together with others of the same run, of which some may not have begun yet.
    target: action.target,
    brakesOff: pastSafeStep(op),
  });
  if (decision?.kind === 'wait') throw new Cancelled(`not to be done now: ${decision.why}`);
  if (decision === undefined || decision.kind === 'none')
    throw new Cancelled(`not needed any more: ${decision?.why ?? 'it is not in the inventory'}`);
  if (decision.kind === 'blocked') throw new BlockedError(decision.why);
  if (decision.kind !== 'failover' || decision.action === null)
    throw new Cancelled(`now a ${decision.kind} in place would do: ${decision.why}`);
  const changed = difference(decision.action, action, container.cluster);
  if (changed !== null) throw new BlockedError(`things have changed since it was decided: ${changed}`);
  op.data.onboot ??= state.read().containers[container.name]?.identity?.onboot ?? null;
  return `still wanted: ${decision.verdict.reason}`;
}

/**
 * A node is fenced only if none of its guests responds. Starting their checks now lets them time out together with the
 * preflight's. The fence still reads all of them itself.
 */
function listenBeforeFence(
  { op, inventory, state, runtime, silences }: OperationContext,
  { fence }: FailoverAction,
): void {
  const isPastFence = hasBegun(op, 'fence');
  if (fence.length === 0 || isPastFence || silences === undefined) return;
  for (const [name, { current }] of Object.entries(state.read().containers)) {
    const guest = inventory.containers[name];
    const isOnNode = current !== null && fence.includes(`${current.cluster}/${current.node}`);
    if (isOnNode && name !== op.container && guest !== undefined && guest.mode !== 'off')
      listenAhead(guest, runtime, silences);
  }
}

/** The request that leads to this action again; undefined: nobody asked for it. */
function requestOf(action: FailoverAction, now: number): Request | undefined {
  if (action.mode === 'automatic') return undefined;
  const backup =
    action.volid === null || action.backupAt === null
      ? undefined
      : { volid: action.volid, acceptAgeMs: now - action.backupAt + 60_000 };
  const { container, mode, target: to, ownVmid } = action;
  return { container, mode, to, backup, ...(ownVmid === undefined ? {} : { ownVmid }) };
}

function difference(now: FailoverAction, then: FailoverAction, home: string): string | null {
  const [is, was] = [incarnationKey(now.from, home), incarnationKey(then.from, home)];
  if (is !== was) return `it is ${is} now, not ${was}`;
  if (now.vmid !== then.vmid)
    return `the copy would be ${ctOrVm({ ...now.from, vmid: now.vmid })}, not ${then.vmid}`;
  if (now.sourceAlive !== then.sourceAlive)
    return now.sourceAlive ? `${now.from.node} answers again` : `${now.from.node} has fallen silent`;
  if ((now.stopped === undefined) !== (then.stopped === undefined))
    return now.stopped === undefined ? `${ctOrVm(now.from)} runs now` : `${ctOrVm(now.from)} is stopped now`;
  if (archiveOf(now.volid ?? '') !== archiveOf(then.volid ?? ''))
    return `the backup would be ${now.volid ?? 'a fresh one'}, not ${then.volid ?? 'a fresh one'}`;
  const [to, before] = [targetName(now.target, home), targetName(then.target, home)];
  if (to !== before) return `the target would be ${to}, not ${before}`;
  // A node that was to be fenced may be off by now, since an earlier failover has fenced it.
  const more = now.fence.filter((node) => !then.fence.includes(node));
  if (more.length > 0) return `it would fence ${more.join(', ')}, too`;
  return null;
}

/** Checks that another target than the first can still take the copy. Throws FailedError with the reason. */
export async function stillTakes(
  context: OperationContext,
  action: FailoverAction,
  copy: Copy,
): Promise<string> {
  const { op, container } = context;
  const { volid } = op.data;
  if (volid === null) throw new FailedError(`${op.container}: no backup has been chosen`);
  const observation = await listsOf(context, copy.cluster);
  const api = await quorateApi(context, copy.cluster);
  const there = volidIn(container, copy.cluster, volid);
  const { config } = await api.archivedConfig(copy.node, there, { signal: context.signal });
  const { rejected } = place({
    container,
    current: action.from,
    observation,
    backup: null,
    memory: config.memory,
    memoryUsed: action.takes?.memoryUsed ?? null,
    config,
    vmidIn: () => copy.vmid,
    ...promisedToOthers(context, { container, observation, but: op.id }),
    only: { cluster: copy.cluster, node: copy.node },
  });
  if (rejected[0] !== undefined)
    throw new FailedError(`${copy.node} can't take it any more: ${rejected[0].why}`);
  return `${copy.node} can take it`;
}

/** Reads only the lists of a cluster, to count its free room. Services are not asked again. */
async function listsOf(
  { apis, inventory, runtime, signal, silences }: OperationContext,
  name: string,
): Promise<Observation> {
  const api = apis.get(name);
  const cluster = inventory.clusters[name];
  if (api === undefined || cluster === undefined)
    throw new FailedError(`cluster ${name} is not in the inventory any more`);
  const view = await clusterView({ api, cluster, runtime, signal, silences });
  return {
    version: 2,
    at: view.at,
    inventory: inventory.digest,
    canaries: [],
    probes: {},
    clusters: { [name]: view },
    backups: [],
  };
}
