/**
 * The boot rule (model/cluster/boot-hold.ts): which protected guests with onboot=1 a node may start after it has booted
 * without a majority of the nodes. Pure.
 *
 * | the witness shows | usually | a router, or a guest of a mutual pair |
 * | --- | --- | --- |
 * | no newer copy | starts | starts |
 * | a newer copy | gets onboot=0 | the same, unless that copy's node is silent; then as below |
 * | nothing | waits for the owner | starts three minutes after the boot |
 */

import { ANSWER_SECONDS } from '../../model/cluster/boot-hold.ts';
import type { Startup } from '../../model/cluster/guest-config.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { probeHost } from '../../model/inventory/probe.ts';
import type { Situation } from '../../model/situation.ts';
import { copiesOf, type Copies } from '../copies/find-copies.ts';
import { networkRoleOf } from '../placement/recovery-order.ts';
import { hasResponded } from '../proof/failed-reads.ts';

/** A copy of a protected guest that its node's `startall` would start. One that cannot be read may be such a copy. */
export interface DueCopy {
  readonly guest: ProtectedGuest;
  readonly copy: Copy;
  readonly copies: Copies;
}

export interface BootCase extends Situation {
  /** The default gateways of the node. */
  readonly gateways: readonly string[];
  readonly upMs: number;
  /** Why no witness rules out a newer copy; null: one does. */
  readonly doubtAbout: (due: DueCopy) => string | null;
  /** An operator has ruled out the failovers that no witness shows. */
  readonly isAnswered: boolean;
}

export type BootVerdict =
  | { readonly kind: 'start' }
  | { readonly kind: 'block'; readonly why: string }
  /** `asksOwner`: the wait has no limit. */
  | { readonly kind: 'wait'; readonly why: string; readonly asksOwner: boolean };

export interface HeldGuest {
  readonly name: string;
  readonly vmid: number;
  readonly startup: Startup | undefined;
  readonly why: string;
  readonly asksOwner: boolean;
}

/** `withCurrent`: each current copy counts, even if it runs or has onboot=0. */
export function dueCopies(
  { inventory, observation, state }: Situation,
  { cluster, node }: Target,
  withCurrent = false,
): DueCopy[] {
  return Object.values(inventory.guests).flatMap((guest) => {
    if (guest.mode !== 'protect') return [];
    const copies = copiesOf(guest, observation, state.containers[guest.name]);
    const { current, superseded, altered = [] } = copies;
    const isListed = ({ vmid }: Copy): boolean =>
      observation.clusters[cluster]?.guests.some((each) => each.node === node && each.vmid === vmid) === true;
    return [...(current === null ? [] : [current]), ...superseded].flatMap((copy) => {
      if (copy.cluster !== cluster || copy.node !== node || altered.includes(copy) || !isListed(copy))
        return [];
      const { onboot = true, status } = detailOfCopy(observation, copy) ?? {};
      const isDue = (onboot && status !== 'running') || (withCurrent && copy === current);
      return isDue ? [{ guest, copy, copies }] : [];
    });
  });
}

export function decideBoot(boot: BootCase, due: DueCopy): BootVerdict {
  const { inventory, observation, upMs, isAnswered } = boot;
  const { guest, copy, copies } = due;
  const newer = copy === copies.current ? null : copies.current;
  // Without the router, no alert would arrive. In a mutual pair, only guests that the network needs keep onboot=1.
  const isNeeded = inventory.mutual !== undefined || isRouter(boot, due);
  if (newer !== null && (!isNeeded || hasResponded(observation, newer)))
    return { kind: 'block', why: `${newer.node} has a newer copy` };
  const why = newer === null ? boot.doubtAbout(due) : `${newer.node} has a newer copy, and does not respond`;
  if (why === null) return { kind: 'start' };
  // The other node may be running without quorum, or be reachable only for its clients.
  const isServed =
    detailOfCopy(observation, copy)?.status !== 'running' &&
    observation.probes[guest.name]?.some(({ ok }) => ok) === true;
  if (isServed && isAnswered) return { kind: 'block', why: 'something else passes its checks' };
  if (isServed && inventory.mutual === undefined) return { kind: 'wait', why, asksOwner: true };
  const isOver = isAnswered || (isNeeded && upMs >= ANSWER_SECONDS * 1000);
  return isOver ? { kind: 'start' } : { kind: 'wait', why, asksOwner: !isNeeded };
}

function isRouter({ observation, gateways }: BootCase, { guest, copy }: DueCopy): boolean {
  const addresses = [...(detailOfCopy(observation, copy)?.ips ?? []), ...guest.checks.map(probeHost)];
  return networkRoleOf(guest) === 'router' || addresses.some((address) => gateways.includes(address));
}

/**
 * The highest `startup` order that may start while these guests wait. A short wait keeps the order, since a witness
 * usually responds by then.
 */
export function lastOrderToStart(held: readonly HeldGuest[], upMs: number): number {
  return upMs >= ANSWER_SECONDS * 1000
    ? Infinity
    : Math.min(...held.map(({ startup }) => startup?.order ?? Infinity));
}
