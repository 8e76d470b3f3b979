/** Keeps what can be read only while a node answers, for the time when it doesn't. */
import { askedAt } from '../../decide/canaries.ts';
import type { Assessment } from '../../decide/case.ts';
import { allCopies } from '../../decide/copies/incarnations.ts';
import { detailOf, diskUsedBy, memoryUsedBy } from '../../model/lookup.ts';
import { isNodeAt } from '../../model/node.ts';
import type { ClusterView, Observation } from '../../model/observation.ts';
import type { ContainerState, State } from '../../model/state.ts';
import { missedBy } from '../../decide/copies/outdated.ts';
import { missedIn, outdatedAt, outdatedCopy } from '../../model/outdated.ts';
import { savedConfig } from '../../state/saved-configs.ts';
import type { StateStore } from '../../state/store.ts';
import { forgetAttempt, restingOf, runningOf } from '../original/resting.ts';

/** Returns a guest's record with what the observation shows of its copies. An outdated view erases nothing. */
export function remember(
  { savedConfig: _saved, ...before }: ContainerState,
  assessment: Assessment,
  observation: Observation,
  store: Pick<StateStore, 'local'>,
): ContainerState {
  const { container, incarnations } = assessment;
  const outdated = outdatedCopy(observation, incarnations.current);
  if (outdated !== undefined) {
    const saved = savedConfig(store, container.name, outdated.copy.epoch);
    // A config is put back with onboot=0.
    const onbootOwed = before.onbootOwed || before.identity?.onboot === true;
    return { ...before, onbootOwed, ...(saved === undefined ? {} : { savedConfig: saved }) };
  }
  const record = forgetAttempt(withCurrent(before, assessment, observation), observation);
  return {
    ...record,
    onbootOff: rememberOnboot(record, assessment, observation),
    resting: restingOf(record, assessment, observation),
    running: runningOf(record, assessment, observation),
  };
}

/** Records which nodes lack the config of each current copy. Call it before the nodes of this observation are noted as seen. */
export function noteMissed(state: State, { clusters }: Observation): void {
  for (const record of Object.values(state.containers)) {
    const { current } = record;
    if (current === null || current.epoch === 0) continue;
    const view = clusters[current.cluster];
    const inSync =
      view?.quorate === true && missedIn(view).length === 0 && outdatedAt(view, current) === undefined;
    const hasIt = (name: string): boolean =>
      inSync && view.nodes.some((node) => node.name === name && node.online);
    record.missedBy = { epoch: current.epoch, nodes: missedBy(record, state).filter((name) => !hasIt(name)) };
  }
}

/** Caches the facts about a container that can be read only while its node answers. */
function withCurrent(
  record: ContainerState,
  { container, incarnations }: Assessment,
  observation: Observation,
): ContainerState {
  const { current } = incarnations;
  if (current === null) return record;
  const detail = detailOf(observation.clusters[current.cluster], current);
  const moved =
    record.current !== null &&
    (record.current.vmid !== current.vmid || record.current.cluster !== current.cluster);
  // Copies that can't be read are known only from this cache, so a copy that is read now replaces only itself or an earlier
  // epoch.
  const keep = record.current !== null && record.current.epoch > current.epoch;
  if (keep) return record;
  // The container's onboot stays off if ProxWarden starts it after a boot.
  const onbootOwed =
    record.onbootOwed && detail?.onboot !== true && container.failover.autostart !== 'proxwarden';
  const known =
    detail === undefined
      ? moved
        ? null
        : record.identity
      : {
          cluster: current.cluster,
          vmid: current.vmid,
          macs: detail.macs,
          ips: detail.ips,
          ...askedAt(container, detail),
          // The next copy gets the onboot that this one had before a failover turned it off.
          onboot: detail.onboot || onbootOwed,
          memMax: detail.memMax,
          memUsed: memoryUsedBy(observation.clusters[current.cluster], current) ?? record.identity?.memUsed,
          readAt: detail.readAt,
        };
  const diskUsed = diskUsedBy(observation.clusters[current.cluster], current) ?? record.identity?.diskUsed;
  const identity = known === null || diskUsed === undefined ? known : { ...known, diskUsed };
  return { ...record, current, identity, onbootOwed };
}

/** Notes the onboot of the container's copies, as their nodes say. For silent nodes it stays as it was. */
function rememberOnboot(
  { onbootOff: before }: ContainerState,
  { incarnations }: Assessment,
  { clusters }: Observation,
): ContainerState['onbootOff'] {
  const after = { ...before };
  for (const { cluster, node, vmid } of allCopies(incarnations)) {
    const detail = detailOf(clusters[cluster], { node, vmid });
    const key = `${cluster}/${node}/${vmid}`;
    if (detail?.onboot === false) after[key] = detail.readAt;
    else if (detail !== undefined) delete after[key];
  }
  return after;
}

type KnownNodes = State['clusters'][string]['nodes'];

/**
 * The known nodes and their endpoints. An endpoint may be an address in another network, or a forwarded port, so only the
 * node's own answer tells which node it belongs to.
 */
export function nodesOf({ nodes, endpoints }: ClusterView, before: KnownNodes = []): KnownNodes {
  return nodes.map(({ name, ip = null }) => {
    const known = before.find((one) => one.name === name)?.endpoint;
    const endpoint = endpoints.find(
      (one) => one.node === name || (one.node === null && one.endpoint === known),
    )?.endpoint;
    return {
      name,
      ip,
      ...(endpoint === undefined || isNodeAt({ name, ip }, endpoint) ? {} : { endpoint }),
    };
  });
}

type Quorum = State['clusters'][string]['quorum'];

/** The nodes that were there when the cluster last had quorum; undefined: nobody needs that. */
export function quorumOf({ quorate, leftAlone, nodes }: ClusterView, before: Quorum, now: number): Quorum {
  if (leftAlone !== undefined && before !== undefined) return { ...before, at: now };
  if (!quorate || nodes.every(({ bootedAt }) => bootedAt === undefined)) return before;
  const booted = nodes.flatMap(({ name, online, bootedAt = before?.booted[name] }) =>
    online && bootedAt !== undefined ? [[name, bootedAt] as const] : [],
  );
  return { at: now, booted: Object.fromEntries(booted) };
}
