/** Chooses the node for a copy, and says why not the others. Pure. */
import type { Container, Target } from '../../model/inventory.ts';
import type { State } from '../../model/state.ts';
import { nodeInMaintenance } from '../brakes.ts';
import type { ArchivedConfig } from '../../model/guest-config.ts';
import { apartBar, type Taken } from './keep-apart.ts';
import type { Observation } from '../../model/observation.ts';
import type { BackupView, StorageView } from '../../model/storage.ts';
import type { Incarnation } from '../../model/decision.ts';
import { clustersOf, containerIn, samePlace } from '../copies/clusters-and-vmids.ts';
import type { Reservations } from '../../model/under-way.ts';
import { diskKey, memoryKey, needKey, usedKey } from './reservations.ts';
import { containerIssues, restoreTarget, UNREAD } from './container-issues.ts';
import type { Bar, RestoreIssue, RestoreRights } from './issue.ts';
import { targetIssues } from './node-issues.ts';
import { needOn, takesOf, usedMemory } from './takes.ts';
import { withinCluster } from './vm-issues.ts';
import type { WayHome } from './way-home.ts';
import { archiveOf } from '../../model/volid.ts';

export interface PlacementInput {
  readonly container: Container;
  readonly current: Incarnation;
  readonly observation: Observation;
  readonly backup: BackupView | null;
  /** The container's memory limit, bytes; null: unknown. */
  readonly memory: number | null;
  /** Memory that the container used when it was last seen to run, in case the cluster's list no longer says. */
  readonly memoryUsed?: number | null;
  /** The same for its root disk. */
  readonly diskUsed?: number | null | undefined;
  /** The config that will be restored; null: unknown. */
  readonly config: ArchivedConfig | null;
  /** The vmid that the copy would take in a cluster; null: none is free there. */
  readonly vmidIn: (cluster: string) => number | null;
  /** The retired copy with that vmid that is replaced; null or undefined: there is none. */
  readonly over?: Incarnation | null;
  readonly reserved: Reservations;
  /** Nodes that other containers of its groups use. */
  readonly apart: readonly Taken[];
  /** The state with people's maintenance of nodes; undefined: only Proxmox VE's own maintenance counts. */
  readonly state?: Pick<State, 'maintenance'> | undefined;
  /** The copy exists already, as a standby: it needs neither the backup nor room for its disks, nor another vmid. */
  readonly isMade?: boolean;
  /** The container's home: used when no node of its list can take the copy, or as one of them. Undefined: home doesn't matter here. */
  readonly home?: WayHome | undefined;
  /** Nodes that have failed to read the backup, by `cluster/node`. */
  readonly unreadable?: ReadonlyMap<string, Bar>;
  /** Allows only this node: a person's choice, or an earlier one. */
  readonly only?: Target | undefined;
}

export interface Placement {
  /** The targets in order of preference. */
  readonly targets: readonly Target[];
  readonly rejected: readonly {
    readonly what: string;
    readonly why: string;
    readonly fix?: string | undefined;
    readonly waits?: true | undefined;
    readonly cause?: Bar['cause'];
  }[];
  /** The losses of a copy on the first target. */
  readonly losses: readonly RestoreIssue[];
  /** Room that is less than the copy may take, or that could not be compared, since it isn't known. */
  readonly unsure: readonly string[];
}

interface Candidate {
  readonly target: Target;
  readonly issues: readonly RestoreIssue[];
  /** Bytes of memory that nobody uses or has reserved; null: not known. */
  readonly free: number | null;
}

/**
 * The nodes that can take the copy, with a reason for every one that can't. Those with room for all that the copy may take come
 * first, in the inventory's order, or with `placement: spread` by free memory (ties in that order, unknown ones last).
 */
export function place(input: PlacementInput): Placement {
  const rejected: Placement['rejected'][number][] = [];
  const found: Candidate[] = [];
  const consider = (target: Target): void => {
    const what = `${target.cluster}/${target.node}`;
    const issues = issuesThere(target, input);
    const barred: Bar | null =
      unfit(target, input) ??
      (isHome(target, input) ? input.home?.bar : null) ??
      kept(target, input) ??
      issues.find((issue) => issue.severity === 'blocks') ??
      (input.isMade === true ? null : (input.unreadable?.get(what) ?? taken(target, input)));
    if (barred === null) found.push({ target, issues, free: memoryFree(target, input) });
    else {
      const { what: why, fix, waits, cause } = barred;
      rejected.push({
        what,
        why,
        ...(fix === null ? {} : { fix }),
        ...(waits === undefined ? {} : { waits }),
        ...(cause === undefined ? {} : { cause }),
      });
    }
  };
  const { container, home, only } = input;
  const listed = only === undefined ? container.nodes : [only];
  for (const target of listed) consider(target);
  const isAway = home !== undefined && !isHome(input.current, input);
  if (found.length === 0 && only === undefined && isAway && !listed.some((one) => isHome(one, input)))
    consider(home.target);
  const spread = container.failover.placement === 'spread';
  found.sort((a, b) => Number(isTight(a)) - Number(isTight(b)) || (spread ? byFreeMemory(a, b) : 0));
  const first = found[0];
  return {
    targets: found.map(({ target }) => target),
    rejected,
    losses: first?.issues.filter((issue) => issue.severity === 'loses') ?? [],
    unsure: first === undefined ? [] : unsureOf(first, input),
  };
}

function isTight({ issues }: Candidate): boolean {
  return issues.some((issue) => issue.severity === 'tight');
}

function byFreeMemory(a: Candidate, b: Candidate): number {
  return (b.free ?? -1) - (a.free ?? -1);
}

function memoryFree(target: Target, { observation, reserved }: PlacementInput): number | null {
  const node = observation.clusters[target.cluster]?.nodes.find((n) => n.name === target.node);
  const { memTotal = null, memUsed = null } = node ?? {};
  return memTotal === null || memUsed === null
    ? null
    : memTotal - memUsed - (reserved.get(memoryKey(target)) ?? 0);
}

/** Facts that could not be compared. Proxmox VE decides in the end, but a person should know until then. */
function unsureOf({ target, free, issues }: Candidate, input: PlacementInput): string[] {
  const { memory, observation } = input;
  const storages = (observation.clusters[target.cluster]?.storages ?? []).filter(
    (s) =>
      s.node === target.node &&
      takesOf(input, target).disks[s.storage] !== undefined &&
      (s.total === null || s.used === null),
  );
  return [
    ...issues.flatMap(({ severity, what }) => (severity === 'tight' ? [`on ${target.node}: ${what}`] : [])),
    ...(memory === null ? ['what memory it needs is not known'] : []),
    ...(free === null ? [`how much memory ${target.node} has free is not known`] : []),
    ...storages.map(({ storage }) => `how much room ${storage} has there is not known`),
  ];
}

function issuesThere({ cluster, node }: Target, input: PlacementInput): RestoreIssue[] {
  const { container, config, memory, observation, reserved } = input;
  const view = observation.clusters[cluster];
  if (view === undefined) return [];
  const there = restoreTarget(view, node, {
    memory: reserved.get(memoryKey({ cluster, node })) ?? 0,
    memoryUsed: reserved.get(usedKey({ cluster, node })) ?? 0,
    disk: (storage) => ({
      size: reserved.get(diskKey(cluster, storage)) ?? 0,
      need: reserved.get(needKey(cluster, storage)) ?? 0,
    }),
  });
  const { vmid, type } = input.current;
  const own = { ...containerIn(container, cluster), vmid, type };
  const needs = {
    memory,
    memoryUsed: usedMemory(input),
    disk: (storage: StorageView) => needOn(cluster, storage, input),
  };
  // The container's own issues have been reported, so only the rights are listed here that the token of this other cluster
  // lacks.
  const barred = (rights: RestoreRights): RestoreIssue[] =>
    config === null ? [] : containerIssues(own, config, rights).filter((i) => i.severity === 'blocks');
  const known = new Set(barred(UNREAD).map((issue) => issue.what));
  const rights = cluster === input.current.cluster ? [] : barred(there);
  return [...rights.filter((issue) => !known.has(issue.what)), ...targetIssues(own, config, there, needs)];
}

function isHome({ cluster, node }: Target, { home }: PlacementInput): boolean {
  return home?.target.cluster === cluster && home.target.node === node;
}

function bar(what: string, cause?: Bar['cause']): Bar {
  return { what, fix: null, ...(cause === undefined ? {} : { cause }) };
}

/** Why a node can't be used at all: it doesn't exist, or can't be asked. */
function unfit(
  target: Target,
  { container, current, observation, state = { maintenance: {} } }: PlacementInput,
): Bar | null {
  if (!clustersOf(container, undefined).includes(target.cluster))
    return {
      what: `nobody would look for a copy in cluster ${target.cluster}`,
      fix: `add ${target.cluster}/${target.node} to nodes of ${container.name}`,
    };
  if (target.cluster !== current.cluster && container.failover.identity === 'same-vmid')
    return {
      what: 'failover.identity: same-vmid moves it within its cluster only',
      fix: `set failover.identity: new-vmid for ${container.name}: elsewhere its copy has the same vmid where that is free`,
    };
  if (target.cluster !== current.cluster && current.type === 'qemu')
    return withinCluster(container, current.cluster);
  if (target.cluster === current.cluster && target.node === current.node)
    return bar('it is there already', 'current-node');
  const view = observation.clusters[target.cluster];
  // The last of two nodes gets quorum before the copy is made.
  const quorate = view?.quorate === true || view?.leftAlone?.other === current.node;
  if (view === undefined || view.via === null || !quorate)
    return bar(`no node with quorum answers in cluster ${target.cluster}`);
  const node = view.nodes.find((n) => n.name === target.node);
  if (node === undefined) return bar(`there is no node ${target.node} in cluster ${target.cluster}`);
  if (!node.online) return bar('it is offline', 'offline');
  if (node.apiAnswers !== true) return bar('its API does not answer');
  const resting = nodeInMaintenance({ state, observation, now: observation.at }, target);
  return resting === null ? null : { what: resting.why, fix: resting.flip };
}

/** Why other containers of its groups keep the node from it; null: they don't. */
function kept(target: Target, { apart }: PlacementInput): Bar | null {
  const why = apartBar(apart, target);
  return why === null
    ? null
    : { what: why, fix: 'name another node under nodes, or take it out of that group' };
}

/** Why the backup or the vmid is not available there; null: both are. */
function taken(
  { cluster, node }: Target,
  { container, current, observation, backup, vmidIn, over = null }: PlacementInput,
): Bar | null {
  const view = observation.clusters[cluster];
  const { storage } = containerIn(container, cluster).backup;
  if (view?.storages.some((s) => s.node === node && s.storage === storage && s.active) !== true)
    return bar(`it can't see the backup storage ${storage}`, 'backup-storage');
  const archive = backup === null ? null : archiveOf(backup.volid);
  const listed = observation.backups.some(
    (b) => b.cluster === cluster && b.storage === storage && archiveOf(b.volid) === archive,
  );
  // An archive of the same name on another storage is another archive, whatever the storage is called.
  if (archive !== null && cluster !== current.cluster && !listed)
    return {
      what: `its storage ${storage} does not list ${archive}`,
      fix: `let cluster ${cluster} see the same backups, and name that storage under backup.storageIn`,
    };
  const vmid = vmidIn(cluster);
  if (vmid === null)
    return {
      what: 'all vmids that a copy may take there are taken',
      fix: `\`proxwarden cleanup ${container.name}\` deletes older copies; or name vmids that are free in cluster ${cluster} under failover.vmids`,
    };
  const there = view.guests.find((g) => g.vmid === vmid);
  // With `same-vmid` the guest that has the vmid makes room, and so does a retired copy on that very node when the container
  // comes home.
  const makesRoom =
    there !== undefined &&
    (samePlace({ ...there, cluster }, current) ||
      (over !== null && over.node === node && samePlace({ ...there, cluster }, over)));
  return there === undefined || makesRoom
    ? null
    : bar(`vmid ${vmid} is taken by ${there.name || 'a guest'} on ${there.node}`, 'vmid-taken');
}
