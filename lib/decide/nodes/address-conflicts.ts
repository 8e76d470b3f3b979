/** Relates a response at the address of a failed node's guest to other guests that may have sent it. Pure. */

import type { ClusterView, GuestDetail, Observation, ProbeResult } from '../../model/cluster/observation.ts';
import { parseGuestNotes, roleOf } from '../../model/copies/guest-role.ts';
import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import { labelWithName } from '../../model/rehearsal.ts';
import type { GuestState } from '../../model/state/state.ts';
import { guestStep, onNode, toRun } from '../../model/steps/steps.ts';
import { advice, distinctAdvice, joinAdvice, type Advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { mayHaveVmid } from '../copies/clusters-and-vmids.ts';
import { addressOf, isForeign } from './foreign-responses.ts';
import { showsSignOfLife } from './unreachable-since.ts';

type Known = Pick<GuestState, 'current' | 'identity'>;
type OtherGuest = NonNullable<ProbeResult['otherGuests']>[number];

/** A guest's config, and the view that lists the guest. */
export interface ListedConfig {
  readonly view: ClusterView;
  readonly detail: GuestDetail;
}

/** The guest's own addresses that respond, although its node shows no sign of life and no copy runs on another one. */
export function unexplainedAddresses(
  guest: ProtectedGuest,
  record: Known | undefined,
  { clusters, probes }: Observation,
): string[] {
  const node = record?.current?.node;
  const view = clusters[record?.current?.cluster ?? ''];
  if (
    view === undefined ||
    view.nodes.length === 0 ||
    view.nodes.some((each) => each.name === node && showsSignOfLife(each)) ||
    view.endpoints.some((each) => each.ok && each.node === node)
  )
    return [];
  const responses = (probes[guest.name] ?? []).filter((p) => p.answered && !isForeign(guest, record, p));
  const runsIn = ({ cluster, nodes }: ClusterView): boolean =>
    nodes.some(({ netstat }) => netstat?.some((vmid) => mayHaveVmid(guest, cluster, vmid)) === true);
  if (responses.length === 0 || Object.values(clusters).some(runsIn)) return [];
  return [...new Set(responses.flatMap((probe) => addressOf(guest, probe) ?? []))];
}

/** The unrelated guests that have this address, or that run with the MAC address which has responded. */
export function otherGuestsAt(
  guest: ProtectedGuest,
  record: Known | undefined,
  { address, mac }: { readonly address: string; readonly mac: string | null },
  configs: readonly ListedConfig[],
): OtherGuest[] {
  const ownMacs = record?.identity?.macs ?? [];
  return configs.flatMap(({ view: { cluster, nodes }, detail }) => {
    const { node, vmid, type = 'lxc', hostname: name, macs, ips } = detail;
    const notes = parseGuestNotes(cluster, detail.description);
    const isRelated =
      mayHaveVmid(guest, cluster, vmid) ||
      notes.line?.container === guest.name ||
      !['other', 'copy'].includes(roleOf(detail, notes)) ||
      macs.some((each) => ownMacs.includes(each));
    const runs = nodes.some(
      (each) => each.name === node && each.online && each.netstat?.includes(vmid) === true,
    );
    // Without the guest's own MAC addresses, a clone that shares one would count as unrelated.
    const isResponder = runs && ownMacs.length > 0 && mac !== null && macs.includes(mac);
    return !isRelated && (isResponder || ips.includes(address))
      ? [{ node, vmid, type, name, isResponder }]
      : [];
  });
}

/** Whether the response is known to come from an unrelated guest, and so is no sign of life of the failed node. */
export function isFromOtherGuest({ otherGuests = [], reused }: ProbeResult): boolean {
  return reused !== true && otherGuests.some(({ isResponder }) => isResponder);
}

/** What else may have sent the response, as one clause. */
export function otherResponderText({ otherGuests = [] }: ProbeResult): string {
  const labelOf = (other: OtherGuest): string => `${labelWithName(other)} on ${other.node}`;
  const responder = otherGuests.find(({ isResponder }) => isResponder);
  if (responder !== undefined) return `${labelOf(responder)} responds at that address, and needs another one`;
  return otherGuests.length === 0
    ? 'another device may have that address'
    : `another device may have that address, and the config of ${listed(otherGuests.map(labelOf))} has it`;
}

/** How to silence the running guests that may have sent these responses. Unlike a new address, a stop needs no quorum. */
export function stopOtherGuests(
  probes: readonly ProbeResult[],
  { clusters }: Pick<Observation, 'clusters'>,
): Advice[] {
  const nodes = Object.values(clusters).flatMap((view) => view.nodes);
  const steps = probes
    .flatMap(({ answered, otherGuests = [] }) => (answered ? otherGuests : []))
    .filter(({ node, vmid }) => nodes.some(({ name, netstat }) => name === node && netstat?.includes(vmid)))
    .map(stopStep);
  return distinctAdvice(steps);
}

function stopStep(other: OtherGuest): Advice {
  return toRun(onNode(other.node, guestStep(other, 'stop')));
}

/** How an operator ends a response at the address of a failed node's guest. */
export function silenceResponder({ probe, otherGuests = [] }: ProbeResult): Advice {
  const responder = otherGuests.find(({ isResponder }) => isResponder);
  if (responder !== undefined) return advice`${stopStep(responder)}, or give that guest another address`;
  const tests = otherGuests.map(
    (other) => advice`; if ${labelWithName(other)} is running, ${stopStep(other)}`,
  );
  return advice`find out what responds at ${probe}${joinAdvice(tests, '')}`;
}
