/** Collects the evidence about one copy and its node: the columns of the truth table in proof.ts. Pure. */

import type { FenceStatus } from '../../model/cluster/fence-status.ts';
import { guestLabel, haSid, isHaSidOf, type GuestKind } from '../../model/cluster/guest-kind.ts';
import { detailOf, listedAt } from '../../model/cluster/guest-lookup.ts';
import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView, GuestDetail, NodeView, ProbeResult } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { fenceContradiction, findOffReading, switchesPower } from '../../model/inventory/fence.ts';
import type { Situation } from '../../model/situation.ts';
import { isCheckedViaInternet, canaryShortfall, type Ratio } from '../canaries.ts';
import { hasNoConfig } from '../copies/outdated-view.ts';
import { copyThatTookVmid } from '../copies/same-vmid.ts';
import { endpointDisagreement } from '../nodes/disagreement.ts';
import { isForeign } from '../nodes/foreign-responses.ts';
import { witnessObjection } from '../nodes/pair.ts';
import { respondingGuestOn, type RespondingGuest, type WithSignsOfLife } from '../nodes/signs-of-life.ts';
import { unreachableForMs } from '../nodes/unreachable-since.ts';
import { unverifiedFences } from '../nodes/verified-fences.ts';

/** An older reading proves nothing at the moment of a start. */
export const MAX_READ_AGE_MS = 10_000;

export interface ProofInput extends Situation, WithSignsOfLife {
  readonly copy: Pick<Copy, 'cluster' | 'node' | 'vmid' | 'type'>;
  /** Check results for the guest's addresses, as fresh as the observation. */
  readonly probes: readonly ProbeResult[];
  /** The copy is to be failed over, so the advice is `failover --node` instead of `fence confirm`. */
  readonly isSource?: boolean;
}

export interface Evidence {
  readonly cluster: string;
  readonly node: string;
  readonly vmid: number;
  readonly type?: GuestKind | undefined;
  /** Age of the oldest read, ms (negative: from the future); null: the copy's cluster has not been observed. */
  readonly ageMs: number | null;
  /** A disagreement between the endpoints' views, or between them and the node's own API. */
  readonly disagreement: string | null;
  readonly standalone: boolean;
  /** The whole cluster is unreachable, and its nodes and guests are known from an earlier run. */
  readonly remembered: boolean;
  readonly quorate: boolean;
  /** The node's API responds, or corosync lists the node as online. */
  readonly alive: boolean;
  /**
   * The copy that took over this copy's vmid after its config was moved aside, so that this copy cannot start. Null:
   * the config has not been moved.
   */
  readonly movedFor: string | null;
  /** An interrupted backup has left a lock, so the copy can be neither stopped nor changed. */
  readonly hasStaleLock: boolean;
  /** What the online node's responses lack to prove that the copy is stopped and stays stopped; empty: nothing. */
  readonly missing: readonly string[];
  /** The copy was stopped when its running backup started. Until that ends, a QEMU process with an interface exists. */
  readonly savedStopped?: boolean;
  /**
   * The node contradicts a `missing` item, for example by reporting the copy as running. Otherwise its response is only
   * absent or stale.
   */
  readonly denied: boolean;
  /** The node is in the cluster's list of nodes. */
  readonly listed: boolean;
  /** Whether the node's API was queried at all. */
  readonly apiAsked: boolean;
  /** Other nodes that are online in the view. */
  readonly others: number;
  /** Whether the node's address responds to a ping; null: not tried. */
  readonly ping: boolean | null;
  readonly address: string | null;
  /** A check of the guest that got any response, from an address that may be its own. */
  readonly answering: ProbeResult | null;
  /** One of the checks, if none of them could be run. */
  readonly unasked: ProbeResult | null;
  /** Another guest on the node that responds, unless `off` is the better evidence. */
  readonly neighbour: Pick<RespondingGuest, 'container' | 'probe'> | null;
  /** A response from an address that is checked for a guest on the node, but is not its own. */
  readonly foreign?: Pick<RespondingGuest, 'container' | 'probe'>;
  /** A fresh "off" reading from a fence, or a manual confirmation that is still valid. */
  readonly off: FenceStatus | null;
  /** In a pair: why the other node does not confirm that this one is unreachable. */
  readonly witness: string | null;
  /** The other node of the pair has reached this one. */
  readonly isSeenByWitness: boolean;
  /** The inventory accepts a manual confirmation that the node is off. */
  /** Names two fences that contradict each other. */
  readonly conflict: string | null;
  /** A fence that reports "on". */
  readonly on: FenceStatus | null;
  /** The share of responding canaries, if it is too low. */
  readonly canaries: Ratio | null;
  /** How long the node has been unreachable, ms; null: not observed. */
  readonly silentMs: number | null;
}

/** Gathers the evidence on one copy. */
export function evidenceOf(input: ProofInput): Evidence {
  const { copy, observation, probes, inventory, state, now } = input;
  const { cluster, node: name, vmid } = copy;
  const view = observation.clusters[cluster];
  const node = view?.nodes.find((n) => n.name === name);
  const lacks = view === undefined ? [] : gapsForStopped(view, node, copy, now);
  const message = view?.fences.filter((f) => f.node === name) ?? [];
  const switches = message.filter(
    (f) => f.driver !== 'manual' && f.driver !== 'ha-watchdog' && isFresh(f.at, now),
  );
  // The watchdog does not report power, so a plug that is on does not contradict it.
  const watchdog = message.find((f) => f.driver === 'ha-watchdog' && f.power === 'off' && isFresh(f.at, now));
  // An unresponsive service proves nothing if the internet uplink is down.
  const fromOutside =
    observation.canaries.some(({ ok }) => !ok) &&
    isCheckedViaInternet(
      { checks: Object.values(inventory.guests).flatMap((guest) => guest.checks) },
      probes,
    );
  const witness = view === undefined ? null : witnessObjection(view);
  // A manual confirmation has a separate expiry, which is checked where it is read.
  const confirmed = message.find((f) => f.driver === 'manual' && f.power === 'off');
  const switchedOff = witness === null ? findOffReading(switches) : null;
  const fences = fencesOf(inventory, { cluster, node: name });
  const sign = view === undefined ? null : (input.signOfLife ?? respondingGuestOn)(input, view, name);
  // A response after the power is off comes from another machine, or shows that the plug is the wrong one.
  const isVerified =
    fences.some(switchesPower) &&
    unverifiedFences(state, nodeKey({ cluster, node: name }), fences).length === 0;
  const hasMoved =
    confirmed !== undefined || (switchedOff !== null && (sign?.source === 'partial' || isVerified));
  return {
    cluster,
    node: name,
    vmid,
    type: copy.type,
    ageMs: view === undefined ? null : now - view.at,
    disagreement: view === undefined ? null : endpointDisagreement(view, name),
    standalone: view?.standalone ?? false,
    remembered: view?.remembered !== undefined,
    quorate: view?.quorate ?? false,
    alive: view !== undefined && appearsOnline(view, node, name),
    movedFor: view === undefined ? null : copyThatTookVmid(view, copy),
    hasStaleLock:
      view?.backupLocks?.some((lock) => lock.cut && lock.node === name && lock.vmid === copy.vmid) === true,
    missing: lacks.map(({ text }) => text),
    ...(view !== undefined && detailOf(view, copy)?.savedStopped === true ? { savedStopped: true } : {}),
    denied: lacks.some(({ isContradicted }) => isContradicted),
    listed: node !== undefined,
    apiAsked: node?.apiAnswers != null,
    others: view?.nodes.filter((n) => n.name !== name && n.online).length ?? 0,
    ping: node?.pingAnswers ?? null,
    address: node?.ip ?? null,
    answering: probes.find((p) => p.answered && !isForeignProbe(input, p)) ?? null,
    unasked: probes.every((p) => p.unknown === true) ? (probes[0] ?? null) : null,
    neighbour: hasMoved || sign?.source === 'foreign' ? null : sign,
    ...(sign?.source === 'foreign' ? { foreign: sign } : {}),
    off: switchedOff ?? watchdog ?? confirmed ?? null,
    witness,
    isSeenByWitness: view?.pair?.witness?.result === 'online',
    conflict: fenceContradiction(switches),
    on: switches.find((f) => f.power === 'on') ?? null,
    canaries: canaryShortfall(inventory, observation, cluster, { state, fromOutside }),
    silentMs: unreachableForMs(state, inventory, copy, now),
  };
}

/** Whether a check of the copy's guest has contacted an address that is not that guest's own. */
function isForeignProbe({ inventory, observation, state }: ProofInput, probe: ProbeResult): boolean {
  const guest = Object.values(inventory.guests).find(({ name }) => observation.probes[name]?.includes(probe));
  return guest !== undefined && isForeign(guest, state.containers[guest.name], probe);
}

/** Whether a reading is fresh. A reading from the future predates a clock change, so its age is unknown. */
export function isFresh(at: number, now: number): boolean {
  return Math.abs(now - at) <= MAX_READ_AGE_MS;
}

/**
 * A fresh reading that the node is off, unless any fence reports "on". A manual confirmation has a separate expiry,
 * which is checked where it is read.
 */
export function freshOffReading(view: ClusterView, node: string, now: number): FenceStatus | null {
  const message = view.fences.filter((f) => f.node === node && (f.driver === 'manual' || isFresh(f.at, now)));
  return message.some((f) => f.power === 'on') ? null : (message.find((f) => f.power === 'off') ?? null);
}

/** Whether the node's API, its endpoint or corosync shows that it is online. */
function appearsOnline(view: ClusterView, node: NodeView | undefined, name: string): boolean {
  if (view.endpoints.some((e) => e.ok && e.node === name)) return true;
  if (node?.apiAnswers === true) return true;
  return !view.standalone && node?.online === true;
}

/**
 * Evidence that an online node's responses lack. `isContradicted`: the node reported the opposite; otherwise its
 * response is absent or stale.
 */
interface EvidenceGap {
  readonly text: string;
  readonly isContradicted: boolean;
}

const contradicted = (text: string): EvidenceGap => ({ text, isContradicted: true });
const unconfirmed = (text: string): EvidenceGap => ({ text, isContradicted: false });

function gapsForStopped(
  view: ClusterView,
  node: NodeView | undefined,
  { node: name, vmid, type }: ProofInput['copy'],
  now: number,
): EvidenceGap[] {
  const detail = detailOf(view, { node: name, vmid });
  const moved = copyThatTookVmid(view, { node: name, vmid }) !== null;
  const missing =
    detail !== undefined
      ? gapsInDetail(detail, now)
      : moved || hasNoConfig(view, { node: name, vmid })
        ? []
        : [unconfirmed(unreadDetailText(view, { cluster: view.cluster, node: name, vmid, type }))];
  if (node?.netstat == null) missing.push(unconfirmed('the netstat of the node could not be read'));
  else if (node.netstat.includes(vmid) && detail?.savedStopped !== true)
    missing.push(contradicted(`the netstat of the node shows an interface of ${guestLabel({ vmid, type })}`));
  // The HA manager's entry for that vmid is about the new copy.
  if (moved) return missing;
  if (view.haProblem !== undefined)
    missing.push(unconfirmed(`the requested HA state is unknown (${view.haProblem})`));
  const ha = view.ha.find((entry) => isHaSidOf(entry.sid, vmid));
  if (ha !== undefined && ha.state !== 'disabled' && ha.state !== 'stopped' && ha.state !== 'ignored')
    missing.push(contradicted(`the requested HA state of ${haSid({ vmid, type })} is ${ha.state}`));
  return missing;
}

/**
 * Describes a copy whose details were not read. A healthy guest's status is not queried in every run, and the cluster's
 * list is sufficient for a message.
 */
function unreadDetailText(view: ClusterView, { node, vmid, type }: ProofInput['copy']): string {
  const listed = listedAt(view, { node, vmid });
  const listNote = listed === undefined ? '' : `; the cluster lists it as ${listed.status}`;
  return `the state of ${guestLabel({ vmid, type })} was not read from its node${listNote}`;
}

function gapsInDetail(detail: GuestDetail, now: number): EvidenceGap[] {
  const { status } = detail;
  const missing: EvidenceGap[] = [];
  if (!isFresh(detail.readAt, now))
    missing.push(
      unconfirmed(
        `the state of ${guestLabel(detail)} was read ${Math.round((now - detail.readAt) / 1000)} s ago`,
      ),
    );
  if (status === null) missing.push(unconfirmed(`the state of ${guestLabel(detail)} is unknown`));
  else if (status !== 'stopped') missing.push(contradicted(`${guestLabel(detail)} is ${status}`));
  if (detail.starting !== undefined)
    missing.push(contradicted(`a ${detail.starting} task of ${guestLabel(detail)} is in progress`));
  if (detail.onboot) missing.push(contradicted(`${guestLabel(detail)} has onboot=1`));
  return missing;
}
