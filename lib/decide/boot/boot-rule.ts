/**
 * The boot rule (model/cluster/boot-hold.ts): which protected guests may start on a node while another node has been
 * absent since its boot. Pure.
 *
 * | the witness shows | the guest |
 * | --- | --- |
 * | no newer copy | starts |
 * | a newer copy | gets onboot=0; the gateway, and a pair's guest with onboot=1, only if that copy's node responds |
 * | nothing | waits for the owner, unless the witness or the alert needs it, or the alert has failed for too long |
 */

import { ANSWER_SECONDS, MAX_SILENT_SECONDS } from '../../model/cluster/boot-hold.ts';
import type { Startup } from '../../model/cluster/guest-config.ts';
import { detailOfCopy, listedAt } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { outdatedCopy } from '../../model/cluster/outdated-view.ts';
import type { Copy } from '../../model/decision.ts';
import { mayRestart } from '../../model/inventory/consent.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { probeHost } from '../../model/inventory/probe.ts';
import type { Situation } from '../../model/situation.ts';
import { maintenanceGate, pauseGate } from '../brakes/suspensions.ts';
import { copiesOf, type Copies } from '../copies/find-copies.ts';
import { runsWithoutConfig } from '../copies/outdated-view.ts';
import { isStartedByProxWarden } from '../health/after-boot.ts';
import { isNamedAsRouter } from '../placement/recovery-order.ts';
import { hasResponded } from '../proof/failed-reads.ts';

/**
 * What would start a copy. `node`: Proxmox VE, by onboot=1. `autostart`: ProxWarden, in place of that. `restart`: only
 * ProxWarden, after failed checks.
 */
export type Starter = 'node' | 'autostart' | 'restart' | 'nothing';

export interface DueCopy {
  readonly guest: ProtectedGuest;
  readonly copy: Copy;
  readonly copies: Copies;
  readonly starter: Starter;
}

export interface BootCase extends Situation {
  /** The default gateways of the node; null: they could not be read, and the guests can wait for that. */
  readonly gateways: readonly string[] | null;
  /** The addresses that a storage needs which could not be listed, or an alert which could not be sent. */
  readonly needed?: readonly string[];
  /** For how long the node has been able to start guests during this boot. */
  readonly doubtMs: number;
  /** For how long no alert has arrived, while no absent node responds; absent: that is no reason to start. */
  readonly unheardMs?: number | undefined;
  /** This run has not searched the backups, which may show a newer copy. */
  readonly isUnsearched?: boolean;
  /** Why no witness rules out a newer copy; null: one does. */
  readonly doubtAbout: (due: DueCopy) => string | null;
  /** An online node that has another copy of the guest, although the configs lack it; null: none. */
  readonly nodeOfRival?: (due: DueCopy) => string | null;
  /** An operator has ruled out the failovers that no witness shows. */
  readonly isAnswered: boolean;
}

export type BootVerdict =
  | { readonly kind: 'start' }
  /** It starts in spite of `why`. `needed`: the house or the question needs it. `unheard`: nobody can be asked. */
  | { readonly kind: 'risk'; readonly why: string; readonly cause: 'needed' | 'unheard' }
  | { readonly kind: 'block'; readonly why: string }
  /** `asksOwner`: the guest needs an answer from the owner. */
  | { readonly kind: 'wait'; readonly why: string; readonly asksOwner: boolean };

export interface HeldGuest extends Pick<DueCopy, 'starter'> {
  readonly name: string;
  readonly vmid: number;
  readonly startup: Startup | undefined;
  readonly why: string;
  readonly asksOwner: boolean;
}

interface DueOptions {
  /** The node's `startall` has yet to run. */
  readonly isHolding: boolean;
  /** Each current copy counts, even if it runs or nothing would start it. */
  readonly withCurrent?: boolean;
}

/** The stopped copies on the node that something would start. One that cannot be read may be such a copy. */
export function dueCopies(
  { inventory, observation, state }: Situation,
  { cluster, node }: Target,
  { isHolding, withCurrent = false }: DueOptions,
): DueCopy[] {
  return Object.values(inventory.guests).flatMap((guest) => {
    if (guest.mode !== 'protect') return [];
    const record = state.containers[guest.name];
    const copies = copiesOf(guest, observation, record);
    const { current, superseded, altered = [] } = copies;
    const isListed = ({ vmid }: Copy): boolean =>
      observation.clusters[cluster]?.guests.some((each) => each.node === node && each.vmid === vmid) === true;
    const starterOf = (copy: Copy): Starter | null => {
      if (isRunning(observation, copy)) return null;
      const onboot = detailOfCopy(observation, copy)?.onboot;
      if (isHolding && onboot !== false) return 'node';
      if (copy !== current) return null;
      if (isStartedByProxWarden(guest, record, onboot)) return 'autostart';
      return mayRestart(guest.failover) && record?.stoppedByHand == null ? 'restart' : null;
    };
    return [...(current === null ? [] : [current]), ...superseded].flatMap((copy) => {
      if (copy.cluster !== cluster || copy.node !== node || altered.includes(copy) || !isListed(copy))
        return [];
      const starter = starterOf(copy) ?? (withCurrent && copy === current ? 'nothing' : null);
      return starter === null ? [] : [{ guest, copy, copies, starter }];
    });
  });
}

/** Whether the newer copy's node responds, and has not lost the config that the copy needs to start. */
function canServe(observation: Observation, copy: Copy): boolean {
  const entry = outdatedCopy(observation, copy);
  return (
    hasResponded(observation, copy) && (entry?.cause !== 'lost' || runsWithoutConfig(observation, entry))
  );
}

/** A poll may not read the details of a healthy guest. */
function isRunning(observation: Observation, copy: Copy): boolean {
  const listed = listedAt(observation.clusters[copy.cluster], copy);
  return (detailOfCopy(observation, copy)?.status ?? listed?.status) === 'running';
}

export function decideBoot(boot: BootCase, due: DueCopy): BootVerdict {
  const { inventory, observation, gateways, isAnswered } = boot;
  const { guest, copy, copies, starter } = due;
  const rival = boot.nodeOfRival?.(due) ?? null;
  if (rival !== null) return { kind: 'block', why: `${rival} has another copy` };
  const newer = copy === copies.current ? null : copies.current;
  // In a mutual pair, only the guests that the network needs keep onboot=1.
  const isPairsNetwork = inventory.mutual !== undefined && starter === 'node';
  const isNetwork =
    isPairsNetwork || addressesOf(boot, due).some((address) => gateways?.includes(address) === true);
  const mayServe = newer !== null && canServe(observation, newer);
  if (newer !== null && gateways === null && !isNetwork && !mayServe)
    return { kind: 'wait', why: `the gateway of ${copy.node} cannot be read`, asksOwner: true };
  if (newer !== null && (!isNetwork || mayServe))
    return { kind: 'block', why: `${newer.node} has a newer copy` };
  const why =
    newer === null ? boot.doubtAbout(due) : `${newer.node} has a newer copy, which is not available`;
  if (why === null) return { kind: 'start' };
  // The other node may be running without quorum, or be reachable only for its clients.
  const isServed =
    !isRunning(observation, copy) && observation.probes[guest.name]?.some(({ ok }) => ok) === true;
  if (isServed && isAnswered) return { kind: 'block', why: 'something else passes its checks' };
  if (isAnswered) return { kind: 'start' };
  return isServed && !isPairsNetwork
    ? { kind: 'wait', why, asksOwner: true }
    : decideInDoubt(boot, due, why, isNetwork);
}

/** For a guest that nothing else serves, while neither a witness nor an operator has answered. */
function decideInDoubt(boot: BootCase, due: DueCopy, why: string, isNetwork: boolean): BootVerdict {
  const { needed = [], doubtMs, unheardMs = 0 } = boot;
  const { guest, copy, starter } = due;
  const at = { ...boot, container: guest.name, current: copy };
  // No pause suspends onboot=1.
  const isAtBoot = starter === 'node' || starter === 'autostart';
  const mayStart = isAtBoot || (starter === 'restart' && (pauseGate(at) ?? maintenanceGate(at)) === null);
  // A VM without a guest agent shows no address, so its name is the only hint.
  const isNeeded =
    mayStart &&
    (isNetwork ||
      isNamedAsRouter(guest.name) ||
      addressesOf(boot, due).some((address) => needed.includes(address)));
  // A pair's guest with onboot=1 starts whatever a storage shows.
  const isInformed = boot.isUnsearched !== true || starter === 'node';
  if (isNeeded && isInformed && doubtMs >= ANSWER_SECONDS * 1000)
    return { kind: 'risk', why, cause: 'needed' };
  if (isAtBoot && unheardMs >= MAX_SILENT_SECONDS * 1000) return { kind: 'risk', why, cause: 'unheard' };
  return { kind: 'wait', why, asksOwner: !isNeeded };
}

/**
 * The addresses in the copy's config, and those of its checks. A check may go through a proxy or the router, so its address
 * does not count if something else has it.
 */
function addressesOf({ observation, state, gateways }: BootCase, { guest, copy }: DueCopy): string[] {
  const own = detailOfCopy(observation, copy);
  const others = (observation.clusters[copy.cluster]?.details ?? []).filter((detail) => detail !== own);
  const { ips = [] } = own ?? {};
  const taken = [...others.flatMap((detail) => detail.ips), ...(ips.length > 0 ? (gateways ?? []) : [])];
  const checked = guest.checks.flatMap((check) =>
    observation.probes[guest.name]?.some(({ probe, answered }) => probe === check.label && answered) === true
      ? []
      : (state.containers[guest.name]?.passedAt?.[check.label] ?? probeHost(check)),
  );
  return [...ips, ...checked.filter((address) => !taken.includes(address))];
}

/**
 * The highest `startup` order that may start while these guests wait. A short wait keeps the order, since a witness
 * usually responds by then.
 */
export function lastOrderToStart(held: readonly HeldGuest[], doubtMs: number): number {
  return doubtMs >= ANSWER_SECONDS * 1000
    ? Infinity
    : Math.min(...held.map(({ startup }) => startup?.order ?? Infinity));
}
