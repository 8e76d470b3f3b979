/**
 * Detects a possibly wrong plug: if another node goes down within a minute of a fence, the fence may have powered off
 * that node while its own keeps running. Until an operator resolves this, an “off” for either node proves nothing. The
 * same applies to a fence that reported “off” while its node responded. Pure.
 */

import type { FenceSuspicion } from '../../model/cluster/fence-status.ts';
import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';

const WITHIN_MS = 60_000;

type FenceHistory = Pick<State, 'fenced' | 'lastSeenOnline' | 'suspectFences'>;
export type WrongPlugState = FenceHistory & Pick<State, 'fenceConfirmed' | 'takesDown'>;

export interface FenceDoubt {
  readonly why: string;
  /** The other nodes (`cluster/node`) that an operator must also confirm as off; empty: the fences need a rehearsal. */
  readonly others: readonly string[];
}

/** Why an “off” from that node's fences proves nothing; null: it counts. */
export function fenceDoubt(state: FenceHistory, view: ClusterView, node: string): FenceDoubt | null {
  const place = nodeKey({ cluster: view.cluster, node });
  const known = suspicionOf(state, place);
  if (known !== null && known.others.length > 0)
    return { why: alarmText(state, [place, ...known.others], known.at), others: known.others };
  const found = newCollateralLosses(state, view).find((all) => all.includes(place));
  if (found !== undefined)
    return { why: collateralText(found), others: found.filter((key) => key !== place) };
  if (known === null) return null;
  const why = hasMisreported(state, place)
    ? `the fence of ${node} reported power off while ${node} responded`
    : `the fence of ${node} may control the wrong machine because another node went offline when it was used`;
  return { why: `${why}, and the fence has not been rehearsed since`, others: [] };
}

/** Distrusts the fences of a node that responded while one of them reported "off". */
export function distrustFences(kept: WrongPlugState, place: string, at: number): void {
  if (waitsForRehearsal(kept, place)) return;
  delete kept.takesDown[place];
  kept.suspectFences[place] = { at, others: [], hasMisreported: true };
}

export function hasMisreported(state: Pick<State, 'suspectFences'>, place: string): boolean {
  return suspicionOf(state, place)?.hasMisreported === true;
}

/** Why no fence of that cluster is switched automatically; null: they may be. */
export function wrongPlugAlarm(state: FenceHistory, view: ClusterView): string | null {
  for (const place of Object.keys(state.suspectFences)) {
    const known = place.startsWith(`${view.cluster}/`) ? suspicionOf(state, place) : null;
    if (known !== null && known.others.length > 0)
      return alarmText(state, [place, ...known.others], known.at);
  }
  const [found] = newCollateralLosses(state, view);
  return found === undefined ? null : collateralText(found);
}

/** Whether a node has missed a read since a fence, and the cluster has yet to show whether it is only slow. */
export function isWrongPlugUndecided(state: FenceHistory, view: ClusterView): boolean {
  return collateralLosses(state, view, isApiUnresponsive).length > 0;
}

/** The other nodes (`cluster/node`) that an operator must confirm as off before this node's confirmation counts. */
export function nodesToConfirmTogether(
  state: Pick<State, 'suspectFences'>,
  place: string,
): readonly string[] {
  return suspicionOf(state, place)?.others ?? [];
}

/** Whether the node's fences were suspect, and none has since been verified to power off its own node. */
export function waitsForRehearsal(state: Pick<State, 'suspectFences'>, place: string): boolean {
  return suspicionOf(state, place) !== null;
}

/**
 * Records which nodes went down with a fence, and which have recovered. A recovery ends the alarm, and the fences then
 * need a rehearsal. Returns the messages to report.
 */
export function recordWrongPlugs(kept: WrongPlugState, view: ClusterView): string[] {
  if (view.via === null && view.pair === undefined) return [];
  const recovered = view.nodes.flatMap(({ name, online, apiAnswers }) =>
    online && apiAnswers === true
      ? recordNodeRecovered(kept, nodeKey({ cluster: view.cluster, node: name }))
      : [],
  );
  for (const [fenced = '', ...lost] of collateralLosses(kept, view, isOffline)) {
    const at = kept.fenced[fenced]?.at ?? 0;
    const before = suspicionOf(kept, fenced);
    const all = [...new Set([fenced, ...(before?.at === at ? before.others : []), ...lost])];
    for (const place of all) markSuspect(kept, place, at, all);
  }
  return recovered;
}

/**
 * Ends the alarm once an operator has confirmed all of its nodes as off. A single confirmation is not enough: the node
 * that lost power may be the other one.
 */
export function clearAlarmIfConfirmed(kept: WrongPlugState, place: string): void {
  const alarm = suspicionOf(kept, place);
  if (alarm === null || !alarm.others.every((other) => (kept.fenceConfirmed[other]?.at ?? 0) >= alarm.at))
    return;
  for (const key of [place, ...alarm.others]) markSuspect(kept, key, alarm.at, []);
}

/**
 * Removes a recovered node from the alarm. Confirmations for the other nodes are dropped, since the operator may have
 * mistaken this node for them.
 */
function recordNodeRecovered(kept: WrongPlugState, place: string): string[] {
  const alarm = suspicionOf(kept, place);
  if (alarm === null || alarm.others.length === 0) return [];
  for (const other of alarm.others) {
    const left = suspicionOf(kept, other)?.others.filter((candidate) => candidate !== place) ?? [];
    markSuspect(kept, other, alarm.at, left);
    delete kept.fenceConfirmed[other];
  }
  markSuspect(kept, place, alarm.at, []);
  const nodes = [place, ...alarm.others].map((key) => parseNodeKey(key).node);
  return [
    `${nodes[0] ?? ''} is back online; the fences of ${listed(nodes)} are not trusted until ${textOf(proxwarden('rehearse', 'NODE'))} has verified that each one powers off the right node`,
  ];
}

function suspicionOf({ suspectFences }: Pick<State, 'suspectFences'>, place: string): FenceSuspicion | null {
  return suspectFences[place] ?? null;
}

/** Discards the verifications of a node's fences, and marks the fences as suspect. */
function markSuspect(kept: WrongPlugState, place: string, at: number, all: readonly string[]): void {
  delete kept.takesDown[place];
  kept.suspectFences[place] = { at, others: all.filter((key) => key !== place), hasMisreported: false };
}

type Node = ClusterView['nodes'][number];

const isOffline = (node: Node): boolean => !node.online;
/**
 * Whether a node is listed as online but its API does not respond. The cluster takes about eight seconds to detect a
 * node failure (docs/dev/proxmox.md, “Node failure”), and a start must not slip through in that time.
 */
const isApiUnresponsive = (node: Node): boolean => node.online && node.apiAnswers === false;

function newCollateralLosses(state: FenceHistory, view: ClusterView): string[][] {
  return [...collateralLosses(state, view, isOffline), ...collateralLosses(state, view, isApiUnresponsive)];
}

/**
 * Each fenced node, followed by the nodes that went down within a minute of its fence and are not recorded yet
 * (`cluster/node`).
 */
function collateralLosses(
  state: FenceHistory,
  { cluster, nodes, at: now }: ClusterView,
  isGone: (node: Node) => boolean,
): string[][] {
  return Object.entries(state.fenced).flatMap(([fenced, { at, othersOnline }]) => {
    const isSameCluster = fenced.startsWith(`${cluster}/`);
    const lost = nodes.flatMap((node) => {
      const place = nodeKey({ cluster, node: node.name });
      const lastAt = node.online ? now : (state.lastSeenOnline[place] ?? at);
      const isRecorded = (suspicionOf(state, place)?.at ?? -Infinity) >= at;
      // The peer in a pair belongs to another cluster, and is recorded by its full name.
      const wasOnline = othersOnline.includes(isSameCluster ? node.name : place);
      const isLost = wasOnline && isGone(node) && lastAt <= at + WITHIN_MS && !isRecorded;
      return isLost ? [place] : [];
    });
    return lost.length === 0 ? [] : [[fenced, ...lost]];
  });
}

function alarmText({ fenced }: FenceHistory, places: readonly string[], at: number): string {
  const first = places.find((place) => fenced[place]?.at === at) ?? places[0] ?? '';
  return collateralText([first, ...places.filter((place) => place !== first)]);
}

function collateralText(places: readonly string[]): string {
  const [fenced = '', ...lost] = places.map((place) => parseNodeKey(place).node);
  return `${listed(lost)} went offline within a minute after ${fenced} was fenced (possibly the wrong plug)`;
}
