/**
 * Decides whether ProxWarden may type `pvecm expected 1` once more on the last of two nodes. That node had quorum
 * alone, since the other one is off, and has been rebooted: without quorum nothing starts there. ProxWarden types it
 * only where the other node has certainly had no power ever since. Else that node may have gone on meanwhile, and the
 * containers that start here would run twice, or go on from old data. Pure.
 */
import { offAmong, switchesPower } from '../model/fence.ts';
import { SKEW_MS } from '../model/clock-skew.ts';
import type { Inventory, Target } from '../model/inventory.ts';
import type { BootedAlone, OffSince } from '../model/left-alone.ts';
import { fencesOf } from '../model/node.ts';
import type { ClusterView, FenceStatus, Observation } from '../model/observation.ts';
import { guestName } from '../model/rehearsal.ts';
import type { State } from '../model/state.ts';
import { formatAgo } from '../units.ts';
import { nodeInMaintenance, pauseText } from './brakes.ts';
import { mayHaveVmid } from './copies/clusters-and-vmids.ts';
import { canariesSeen, lostCanaries } from './canaries.ts';
import { gapMs, havingPower, isSeen } from './nodes/silent-since.ts';
import { untried } from './nodes/takes-down.ts';

/** When two nodes were started no further apart than this, both had lost their power and got it back together. */
const SAME_CUT_MS = 600_000;
/** After a longer power cut a person has to look: somebody may have put back a state that old. */
const CUT_MAX_MS = 86_400_000;

type Known = State['clusters'][string];

/** The node of two that was missing when the cluster last had quorum; null: both were there, or there are not two. */
export function otherOf(known: Pick<Known, 'nodes' | 'quorum'> | undefined): string | null {
  const { nodes = [], quorum } = known ?? {};
  const there = Object.keys(quorum?.booted ?? {});
  const [gone, second] = nodes.filter(({ name }) => !there.includes(name));
  return nodes.length === 2 && there.length === 1 && second === undefined ? (gone?.name ?? null) : null;
}

/** The reads of a node's plugs. People's words and Proxmox VE's own watchdog don't count. */
export function readsOf({ fences }: Pick<ClusterView, 'fences'>, node: string): FenceStatus[] {
  return fences.filter((f) => f.node === node && f.driver !== 'manual' && f.driver !== 'ha-watchdog');
}

/** Combines the reads of a node's plugs: any "on" wins. */
export function powerOf(
  inventory: Pick<Inventory, 'clusters'>,
  view: Pick<ClusterView, 'cluster' | 'fences'>,
  node: string,
): FenceStatus['power'] {
  if (!fencesOf(inventory, { cluster: view.cluster, node }).some(switchesPower)) return 'unknown';
  const reads = readsOf(view, node);
  if (reads.some(({ power }) => power === 'on')) return 'on';
  return offAmong(reads) === null ? 'unknown' : 'off';
}

/** The same for the node that should be off: any sign of life outweighs its plugs. */
export function powerSeen(
  inventory: Pick<Inventory, 'clusters'>,
  state: Pick<State, 'clusters'>,
  view: ClusterView,
  node: string,
): FenceStatus['power'] {
  const isHeard =
    view.nodes.some((one) => one.name === node && isSeen(one)) ||
    (view.bootedAlone?.other === node && view.bootedAlone.otherAnswers) ||
    havingPower(state, view).includes(`${view.cluster}/${node}`);
  return isHeard ? 'on' : powerOf(inventory, view, node);
}

export interface Look {
  readonly now: number;
  /** The power of the other node, as its plugs say. */
  readonly power: FenceStatus['power'];
  /** The node that is left has quorum now. */
  readonly hasQuorum: boolean;
  /** When two runs are further apart than this (ms), nobody has seen what happened in between. */
  readonly gapMs: number;
  /** How long this machine and the node that is left have run; null: not known. */
  readonly upMs: number | null;
  readonly nodeUpMs: number | null;
}

/** Returns the record after one more look; undefined: the other node may have had power since the last quorum. */
export function watchOther(before: OffSince | undefined, look: Look): OffSince | undefined {
  const { now, power, hasQuorum } = look;
  if (power === 'on') return undefined;
  if (hasQuorum && power === 'off') return { at: now };
  // A plug that does not answer, or a clock that is not set yet, says nothing now but may do so soon.
  if (before === undefined || power === 'unknown' || before.at > now + SKEW_MS) return before;
  if (now - before.at <= look.gapMs) return { ...before, at: now };
  return afterCut(before, look);
}

/** No run came for long. That is forgiven once, if this machine had no power itself. */
function afterCut(before: OffSince, { now, upMs, nodeUpMs, gapMs: gap }: Look): OffSince | undefined {
  const hadNone = upMs !== null && now - upMs > before.at && upMs <= gap;
  if (before.cut !== undefined || !hadNone || now - before.at > CUT_MAX_MS) return undefined;
  // The node may need longer to boot.
  if (nodeUpMs === null) return before;
  return Math.abs(upMs - nodeUpMs) < SAME_CUT_MS ? { at: now, cut: now } : undefined;
}

export interface Question {
  readonly inventory: Inventory;
  readonly observation: Observation;
  /** The state as the runs before this one have left it. */
  readonly state: State;
  readonly cluster: string;
  readonly alone: BootedAlone;
  /** The machine that ProxWarden runs on. */
  readonly machine: { readonly addresses: readonly string[]; readonly upMs: number };
  readonly now: number;
}

/** Why ProxWarden does not type the command, as a sentence without a beginning; null: it does. */
export function whyNotAgain(question: Question): string | null {
  const { inventory, observation, state, cluster, alone, machine, now } = question;
  const { node, other } = alone;
  const view = observation.clusters[cluster];
  const known = state.clusters[cluster];
  if (view === undefined || known === undefined || otherOf(known) !== other)
    return `${node} was not alone when the cluster last had quorum`;
  if (alone.votes === 'two-node') return 'corosync is set to `two_node: 1`';
  if (alone.votes === 'device') return 'the cluster has a third vote';
  if (known.nodes.some(({ ip }) => ip !== null && machine.addresses.includes(ip)))
    return 'this machine is one of the two nodes';
  return (
    brake(question) ??
    whyNotOff(question, view, known) ??
    olderCopy(question) ??
    (lostCanaries(inventory, observation, cluster, { state }) !== null ||
    canariesSeen(inventory, observation, cluster, { state }).total === 0
      ? 'the canaries do not answer'
      : null) ??
    (now < known.at - SKEW_MS ? 'the clock of this machine is wrong' : null)
  );
}

function brake({ inventory, observation, state, cluster, alone, now }: Question): string | null {
  if (state.paused !== null) return `ProxWarden is ${pauseText(state.paused, now)}`;
  if (inventory.standIn !== undefined) return 'the inventory is broken';
  const held = [alone.node, alone.other].map((node) =>
    nodeInMaintenance({ state, observation, now }, { cluster, node }),
  );
  return held.find((one) => one !== null)?.why ?? null;
}

/**
 * Why the other node may have had power. Its plugs have to say "off" now, in the run before, and in all others since
 * the last quorum.
 */
function whyNotOff(
  { inventory, state, cluster, alone: { node, other, otherAnswers, upMs: nodeUpMs }, machine, now }: Question,
  view: ClusterView,
  { otherOff }: Known,
): string | null {
  const place = { cluster, node: other };
  const fences = fencesOf(inventory, place).filter(switchesPower);
  if (fences.length === 0) return `${other} has no plug`;
  if (untried(state, `${cluster}/${other}`, fences).length > 0)
    return `the plug of ${other} has never been seen to take it down`;
  const power = powerOf(inventory, view, other);
  if (power !== 'off') return `the plug of ${other} ${power === 'on' ? 'says on' : 'does not say off'}`;
  if (otherAnswers) return `something answers at the address of ${other}`;
  if (powerOf(inventory, view, node) === 'off')
    return `the plug of ${node} says off, and it runs: the plugs may be swapped`;
  if (otherOff === undefined) return `not every run since the last quorum has found ${other} off`;
  const gap = gapMs(inventory, cluster);
  if (otherOff.at <= now + SKEW_MS && now - otherOff.at <= gap) return null;
  const look = { now, power, hasQuorum: false, gapMs: gap, upMs: machine.upMs, nodeUpMs };
  return watchOther(otherOff, look)?.at === now
    ? `after a power cut it looks at the plug of ${other} once more, in the next run`
    : `nobody has looked at the plug of ${other} since ${formatAgo(otherOff.at, now)}`;
}

/**
 * Names a guest that would start there although it may be an older copy. The node's configs are the newest of this
 * cluster, but a container may have moved to another cluster since.
 */
function olderCopy({ inventory, state, cluster, alone }: Question): string | null {
  const at: Target = { cluster, node: alone.node };
  const current = Object.entries(state.containers).map(([name, record]) => ({ name, at: record.current }));
  for (const guest of alone.guests) {
    const { vmid } = guest;
    const isCurrent = current.some(
      (one) => one.at?.cluster === at.cluster && one.at.node === at.node && one.at.vmid === vmid,
    );
    const owner = Object.values(inventory.containers).find(
      (container) => container.mode !== 'off' && mayHaveVmid(container, cluster, vmid),
    );
    if (!isCurrent && owner !== undefined)
      return `${guestName(guest)} would start there, and ${owner.name} was last seen elsewhere`;
  }
  return null;
}
