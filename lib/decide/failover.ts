/** Decides on a failover itself: source, proof, return, backup, place. Pure. */

import type { ArchivedConfig } from '../model/cluster/guest-config.ts';
import { guestLabel } from '../model/cluster/guest-kind.ts';
import { detailOf } from '../model/cluster/guest-lookup.ts';
import { parseNodeKey } from '../model/cluster/node-key.ts';
import { isNodeOnline } from '../model/cluster/node-online.ts';
import type { ClusterView } from '../model/cluster/observation.ts';
import type { FailoverAction, Gate, Copy } from '../model/decision.ts';
import type { Target } from '../model/inventory/inventory.ts';
import { listed } from '../util/text.ts';
import { summarizeRejections } from './backups/choose.ts';
import { createdAtByHostClock } from './backups/clocks.ts';
import { knownMacs } from './backups/identity.ts';
import { backupBusyGate } from './backups/node-busy.ts';
import { backupCandidate, standbyCandidate, type Candidate } from './candidates.ts';
import { targetLabel } from './copies/clusters-and-vmids.ts';
import { homeOf } from './copies/home.ts';
import { copyName } from './copies/names.ts';
import { nextEpoch, nextVmid, vmidInOtherCluster, vmidsOutside } from './copies/next-copy.ts';
import type { GuestCase } from './decision-input.ts';
import { unobservedClusterGate, returnGate, restoreGates, targetGate, proofGate } from './failover-gates.ts';
import { fail } from './gate.ts';
import { abandonedCopies } from './gates.ts';
import { earlierBackupAdvice, failoverCommand } from './refusal.ts';
import { sourceGate, sourceStoppedBy } from './source-gate.ts';
import { standbyName, usableStandbys, type StandbyChoice } from './standby/choose.ts';
import { nodesOccupiedByGroup } from './target/anti-affinity.ts';
import { formerDisks } from './target/disk-layout.ts';
import { guestIssues, UNKNOWN_PRIVILEGES } from './target/guest-issues.ts';
import { homeTarget } from './target/home-target.ts';
import { duringOutage } from './target/issue.ts';
import { leftOutOf, wantedSettings, lossLabels } from './target/left-out.ts';
import type { PlacementInput } from './target/placement-input.ts';
import { choosePlacement, fitOn } from './target/placement.ts';
import { reserve } from './target/reservations.ts';
import { resourceDemandOf } from './target/resource-demand.ts';
import { rootDigests, rootSettingIssues, savedRootSettings } from './target/root-settings.ts';
import { nodesUnableToRead } from './target/unreadable-backup.ts';

export interface FailoverOutcome {
  readonly gates: readonly Gate[];
  readonly rejected: readonly { readonly what: string; readonly why: string }[];
  readonly action: FailoverAction | null;
  readonly why: string;
}

/**
 * Checks all gates of a failover, and returns them with the action if all pass. After a node failure it prefers a
 * usable standby to a restore.
 */
export function decideFailover(input: GuestCase): FailoverOutcome {
  const { ready, unused } = standbysFor(input);
  const rejected = [...unused];
  for (const standby of ready) {
    const outcome = decideWith(input, standbyCandidate(input, standby));
    if (outcome.action !== null) return outcome;
    const [bar] = [...outcome.gates].filter(({ ok }) => !ok);
    rejected.push({
      what: standbyName(standby, input.guest.cluster),
      why: bar?.evidence ?? 'no vmid is free',
    });
  }
  const outcome = decideWith(input, backupCandidate(input));
  // If no action is possible, the gates explain why.
  return outcome.action === null ? outcome : { ...outcome, rejected: [...outcome.rejected, ...rejected] };
}

/** The usable standbys on this failover's permitted targets. Empty while the source node is online. */
function standbysFor({
  guest,
  copies: { current },
  observation,
  record,
  request,
  target,
}: GuestCase): StandbyChoice {
  const view = current === null ? undefined : observation.clusters[current.cluster];
  const only = request?.to ?? target;
  if (
    current === null ||
    view === undefined ||
    isNodeOnline(view, current.node) ||
    request?.ownVmid !== undefined
  )
    return { ready: [], unused: [] };
  const { ready, unused } = usableStandbys(
    guest,
    observation,
    knownMacs(guest, current, observation, record),
  );
  return {
    ready: ready.filter(
      ({ cluster, node }) => only === undefined || (only.cluster === cluster && only.node === node),
    ),
    unused,
  };
}

function decideWith(input: GuestCase, candidate: Candidate): FailoverOutcome {
  const { guest, copies, observation } = input;
  const current = copies.current;
  const view = current === null ? undefined : observation.clusters[current.cluster];
  if (current === null || view === undefined)
    return blockedOutcome(
      fail(
        'source',
        `${guest.name} (vmid ${guest.vmid}) was not found in cluster ${guest.cluster}`,
        'correct vmid or cluster in the inventory; if they are correct, run `proxwarden doctor`',
      ),
    );
  const source = sourceGate(input, view, current);
  const first = source.gate.ok ? offlineTargetGate(input) : source.gate;
  if (first !== null) return blockedOutcome(first);

  const gates: Gate[] = [source.gate];
  const fence = new Set<string>();
  let retire: FailoverAction['retire'] = 'nothing-to-do';
  const backup = candidate.data(view, current, source.alive);
  const config = backup.choice?.chosen?.archived?.config ?? (source.alive ? liveConfig(view, current) : null);
  const left = abandonedCopies(input);
  for (const other of [current, ...copies.superseded, ...left]) {
    const there = observation.clusters[other.cluster];
    if (there === undefined) {
      gates.push(unobservedClusterGate(guest, other));
      continue;
    }
    const isOnline = other === current ? source.alive : isNodeOnline(there, other.node);
    gates.push(proofGate(input, there, other, { alive: isOnline, isSource: other === current, fence }));
    if (left.includes(other)) continue;
    const returning = returnGate(input, there, other, {
      alive: isOnline,
      isSource: other === current,
      config,
    });
    if (other === current || !returning.gate.ok) gates.push(returning.gate);
    if (other === current) retire = returning.retire;
  }
  const busy = backup.choice === null ? backupBusyGate(view, current, input.request) : null;
  gates.push(backup.gate, ...(busy === null ? [] : [busy]));
  const here = (input.request?.to === undefined ? guest.nodes : [input.request.to]).some(
    (target) => target.cluster === current.cluster,
  );
  const trust = {
    ...savedRootSettings(guest, input.record, detailOf(view, current)?.config),
    approval: input.request?.approveSettings,
  };
  const failedNode = source.alive || input.isPrediction === true ? undefined : current.node;
  const instead = failedNode && earlierBackupAdvice(input, backup.choice?.chosen, failedNode);
  const issues =
    config === null
      ? []
      : [
          ...rootSettingIssues(guest, config, trust, failoverCommand(guest, input.request), instead),
          ...guestIssues({ ...guest, vmid: current.vmid }, config, here ? view : UNKNOWN_PRIVILEGES),
        ];
  const known = [current, ...copies.superseded, ...left];
  const highest = Math.max(...known.map((i) => i.epoch));
  const outside = vmidsOutside(guest, observation, input.state, known);
  const ownVmid = input.request?.ownVmid;
  const epoch =
    ownVmid === undefined
      ? nextEpoch(guest, observation.clusters[guest.cluster], highest, outside(guest.cluster))
      : highest + 1;
  const vmidIn = (cluster: string): number | null =>
    cluster === guest.cluster
      ? ownVmid === undefined
        ? nextVmid(guest, current, epoch)
        : guest.vmid
      : vmidInOtherCluster(guest, cluster, observation.clusters[cluster]?.guests ?? [], outside(cluster));
  const home = homeOf(guest, copies, observation);
  const former = formerDisks(home, copies.superseded, observation);
  const where: PlacementInput = {
    failedNode,
    former,
    guest,
    current,
    observation,
    backup: backup.choice?.chosen ?? null,
    backupStorage: backup.storage,
    memory: config?.memory ?? input.record.identity?.memMax ?? null,
    memoryUsed: input.record.identity?.memUsed ?? null,
    diskUsed: input.record.identity?.diskUsed,
    config,
    settings: config === null ? [] : wantedSettings(config, guest.failover, leftOutOf(input.record, current)),
    vmidIn,
    over: ownVmid?.over ?? null,
    reserved: input.reserved,
    apart: nodesOccupiedByGroup({ ...input, keepApart: input.inventory.keepApart, guests: input.neighbours }),
    state: input.state,
    home:
      home === null
        ? undefined
        : homeTarget(home, { ...input, sourceAlive: source.alive, asked: input.request !== undefined }),
    unreadable: nodesUnableToRead(input, current, backup.choice?.chosen ?? null),
    only: input.request?.to ?? input.target,
  };
  const { there, gates: own } = candidate.place(where);
  gates.push(...own);
  const placement = choosePlacement(there);
  const [target] = placement.targets;
  const alternatives = (there === where ? placement : choosePlacement(where)).targets.filter(
    (other) => other.cluster !== target?.cluster || other.node !== target.node,
  );
  gates.push(
    ...restoreGates([...duringOutage(issues, failedNode), ...placement.losses]),
    targetGate(guest, placement),
  );
  const rejected = [
    ...placement.rejected.map(({ what, why }) => ({ what, why })),
    ...summarizeRejections(backup.choice?.rejected ?? []),
  ];
  const vmid = target === undefined ? null : vmidIn(target.cluster);
  if (target === undefined || vmid === null || gates.some((g) => !g.ok))
    return { gates, rejected, action: null, why: '' };
  const takes = resourceDemandOf(there, target);
  reserve(input.reserved, observation.clusters[target.cluster], target, takes);
  const chosen = backup.choice?.chosen ?? null;
  const stopped = source.alive ? sourceStoppedBy(input, view, current) : undefined;
  const steps = [
    ...fencingSteps([...fence], view, guest.cluster),
    ...candidate.describe({
      original: copyName(current, guest.cluster),
      to: targetLabel(target, guest.cluster),
      copy: guestLabel({ vmid, type: current.type }),
      backup: chosen,
      isStopped: stopped !== undefined,
    }),
  ];
  return {
    gates,
    rejected,
    action: {
      container: guest.name,
      mode: input.request?.mode ?? 'automatic',
      from: current,
      target,
      alternatives: alternatives.slice(0, guest.failover.maxAttempts - 1),
      ...(config?.startup === undefined ? {} : { startup: config.startup }),
      ...(former === undefined ? {} : { former }),
      ...settingsOfAction(where, target),
      vmid,
      epoch,
      volid: chosen?.volid ?? null,
      backupAt: chosen == null ? null : createdAtByHostClock(chosen),
      sourceAlive: source.alive,
      fence: [...fence],
      ...(view.leftAlone === undefined ? {} : { lowerVotes: view.leftAlone }),
      retire,
      ...(stopped === undefined ? {} : { stopped }),
      ...(ownVmid === undefined ? {} : { ownVmid }),
      ...candidate.stored,
      ...(backup.newerBackup === undefined ? {} : { newerBackup: backup.newerBackup }),
      takes,
    },
    why: [steps.join(', then '), ...(backup.unseen == null ? [] : [backup.unseen])].join('; '),
  };
}

/** No other gate matters then: they would ask for proof that the node is off, although the move needs it online. */
function offlineTargetGate({ request, target, observation }: GuestCase): Gate | null {
  const to = target === undefined ? request?.to : undefined;
  const node = observation.clusters[to?.cluster ?? '']?.nodes.find(({ name }) => name === to?.node);
  return node?.online === false
    ? fail('target', `the target node ${node.name} is offline`, `bring ${node.name} back online`)
    : null;
}

function settingsOfAction(
  where: PlacementInput,
  target: Target,
): Pick<FailoverAction, 'hostSettings' | 'lacks' | 'rootSettings'> {
  const { guest, config, settings = [] } = where;
  const lacks = lossLabels(fitOn(target, where).flatMap(({ setting, isKept }) => (isKept ? [] : [setting])));
  return {
    ...(settings.length === 0 ? {} : { hostSettings: [...settings] }),
    ...(lacks.length === 0 ? {} : { lacks }),
    ...(config === null || guest.failover.restoreVia === 'api' ? {} : { rootSettings: rootDigests(config) }),
  };
}

/** The current copy's config, as its node reports it. The upcoming backup will contain the same config. */
function liveConfig(view: ClusterView, current: Copy): ArchivedConfig | null {
  return detailOf(view, current)?.config ?? null;
}

function fencingSteps(fence: readonly string[], { leftAlone }: ClusterView, home: string): string[] {
  const nodes = fence.map((place) => targetLabel(parseNodeKey(place), home));
  return [
    ...(nodes.length === 0 ? [] : [`fence ${listed(nodes, Infinity)}`]),
    ...(leftAlone === undefined ? [] : [`lower the expected votes on ${leftAlone.node}`]),
  ];
}

function blockedOutcome(gate: Gate): FailoverOutcome {
  return { gates: [gate], rejected: [], action: null, why: '' };
}
