/** Decides on a failover itself: source, proof, return, backup, place. Pure. */
import { ctOrVm } from '../model/guest-kind.ts';
import { detailOf } from '../model/lookup.ts';
import { formatAgo } from '../units.ts';
import { leftBehind } from './gates.ts';
import type { Case } from './case.ts';
import { fail } from './gate.ts';
import { copyName } from './copies/names.ts';
import { nextEpoch, nextVmid, vmidElsewhere } from './copies/next-copy.ts';
import type { ClusterView } from '../model/observation.ts';
import type { BackupView } from '../model/storage.ts';
import type { FailoverAction, Gate, Incarnation } from '../model/decision.ts';
import type { ArchivedConfig } from '../model/guest-config.ts';
import { homeOf } from './copies/home.ts';
import { takenByGroup } from './target/keep-apart.ts';
import { place, type PlacementInput } from './target/placement.ts';
import { takesOf } from './target/takes.ts';
import { reserve } from './target/reservations.ts';
import { wayHome } from './target/way-home.ts';
import { targetName } from './copies/clusters-and-vmids.ts';
import { containerIssues, UNREAD } from './target/container-issues.ts';
import { isAlive } from '../model/alive.ts';
import { sourceGate, stoppedSource } from './source.ts';
import { busyGate } from './backups/one-at-a-time.ts';
import { standbyName, usableStandbys, type Standbys } from './standby/choose.ts';
import { madeByOurs } from './backups/clocks.ts';
import { knownMacs } from './backups/identity.ts';
import { unreadableOn } from './target/unreadable.ts';
import type { StandbySeen } from '../model/standby.ts';
import {
  notLookedAt,
  returnGate,
  restoreGates,
  targetGate,
  proofGate,
  backupGate,
} from './failover-gates.ts';

export interface FailoverOutcome {
  readonly gates: readonly Gate[];
  readonly rejected: readonly { readonly what: string; readonly why: string }[];
  readonly action: FailoverAction | null;
  readonly why: string;
}

/**
 * Checks all gates of a failover, and returns them with the action if all pass. From a dead node it starts a standby
 * if one is usable, else it restores.
 */
export function decideFailover(input: Case): FailoverOutcome {
  const { ready, unused } = standbysFor(input);
  const rejected = [...unused];
  for (const standby of ready) {
    const outcome = decideWith(input, standby);
    if (outcome.action !== null) return outcome;
    const [bar] = [...outcome.gates].filter(({ ok }) => !ok);
    rejected.push({
      what: standbyName(standby, input.container.cluster),
      why: bar?.evidence ?? 'no vmid is left',
    });
  }
  const outcome = decideWith(input, null);
  // If nothing can be done at all, the gates say why.
  return outcome.action === null ? outcome : { ...outcome, rejected: [...outcome.rejected, ...rejected] };
}

/** Standbys that may be started where this failover may go, if the source is dead. */
function standbysFor({
  container,
  incarnations: { current },
  observation,
  record,
  request,
  target,
}: Case): Standbys {
  const view = current === null ? undefined : observation.clusters[current.cluster];
  const only = request?.to ?? target;
  if (current === null || view === undefined || isAlive(view, current.node) || request?.ownVmid !== undefined)
    return { ready: [], unused: [] };
  const { ready, unused } = usableStandbys(
    container,
    observation,
    knownMacs(container, current, observation, record),
  );
  return {
    ready: ready.filter(
      ({ cluster, node }) => only === undefined || (only.cluster === cluster && only.node === node),
    ),
    unused,
  };
}

function decideWith(input: Case, standby: StandbySeen | null): FailoverOutcome {
  const { container, incarnations, observation } = input;
  const current = incarnations.current;
  const view = current === null ? undefined : observation.clusters[current.cluster];
  if (current === null || view === undefined)
    return nothing(
      fail(
        'source',
        `${container.name} (vmid ${container.vmid}) is not in cluster ${container.cluster}`,
        'correct vmid or cluster in the inventory; the token needs VM.Audit on /vms to see it',
      ),
    );
  const source = sourceGate(input, view, current);
  if (!source.gate.ok) return nothing(source.gate);

  const gates: Gate[] = [source.gate];
  const fence = new Set<string>();
  let retire: FailoverAction['retire'] = 'nothing-to-do';
  const backup = backupGate(input, view, current, { alive: source.alive, standby });
  const config = backup.choice?.chosen?.archived?.config ?? (source.alive ? liveConfig(view, current) : null);
  const left = leftBehind(input);
  for (const other of [current, ...incarnations.superseded, ...left]) {
    const there = observation.clusters[other.cluster];
    if (there === undefined) {
      gates.push(notLookedAt(container, other));
      continue;
    }
    const alive = other === current ? source.alive : isAlive(there, other.node);
    gates.push(proofGate(input, there, other, { alive, isSource: other === current, fence }));
    if (left.includes(other)) continue;
    const returning = returnGate(input, there, other, { alive, isSource: other === current, config });
    if (other === current || !returning.gate.ok) gates.push(returning.gate);
    if (other === current) retire = returning.retire;
  }
  const busy = backup.choice === null ? busyGate(view, current, input.request) : null;
  gates.push(backup.gate, ...(busy === null ? [] : [busy]));
  const here = (input.request?.to === undefined ? container.nodes : [input.request.to]).some(
    (target) => target.cluster === current.cluster,
  );
  const issues =
    config === null
      ? []
      : containerIssues({ ...container, vmid: current.vmid }, config, here ? view : UNREAD);
  const highest = Math.max(...[current, ...incarnations.superseded, ...left].map((i) => i.epoch));
  const ownVmid = input.request?.ownVmid;
  const epoch =
    ownVmid === undefined
      ? nextEpoch(container, observation.clusters[container.cluster], highest)
      : highest + 1;
  const vmidIn = (cluster: string): number | null =>
    cluster === container.cluster
      ? ownVmid === undefined
        ? nextVmid(container, current, epoch)
        : container.vmid
      : vmidElsewhere(container, cluster, observation.clusters[cluster]?.guests ?? []);
  const home = homeOf(container, incarnations, observation);
  const where: PlacementInput = {
    container,
    current,
    observation,
    backup: backup.choice?.chosen ?? null,
    memory: config?.memory ?? input.record.identity?.memMax ?? null,
    memoryUsed: input.record.identity?.memUsed ?? null,
    diskUsed: input.record.identity?.diskUsed,
    config,
    vmidIn,
    over: ownVmid?.over ?? null,
    reserved: input.reserved,
    apart: takenByGroup({ ...input, keepApart: input.inventory.keepApart, containers: input.neighbours }),
    state: input.state,
    home:
      home === null
        ? undefined
        : wayHome(home, { ...input, sourceAlive: source.alive, asked: input.request !== undefined }),
    unreadable: unreadableOn(input, current, backup.choice?.chosen ?? null),
    only: input.request?.to ?? input.target,
  };
  const there: PlacementInput =
    standby === null
      ? where
      : {
          ...where,
          isMade: true,
          only: { cluster: standby.cluster, node: standby.node },
          config: config === null ? null : { ...config, mounts: [] },
        };
  const placement = place(there);
  const [target] = placement.targets;
  const alternatives = (standby === null ? placement : place(where)).targets.filter(
    (one) => one.cluster !== target?.cluster || one.node !== target.node,
  );
  gates.push(...restoreGates([...issues, ...placement.losses]), targetGate(container, placement));
  const rejected = [
    ...placement.rejected.map(({ what, why }) => ({ what, why })),
    ...(backup.choice?.rejected ?? []),
  ];
  const vmid = target === undefined ? null : vmidIn(target.cluster);
  if (target === undefined || vmid === null || gates.some((g) => !g.ok))
    return { gates, rejected, action: null, why: '' };
  const takes = takesOf(there, target);
  reserve(input.reserved, observation.clusters[target.cluster], target, takes);
  const chosen = backup.choice?.chosen ?? null;
  const stopped = source.alive ? stoppedSource(input, view, current) : undefined;
  return {
    gates,
    rejected,
    action: {
      container: container.name,
      mode: input.request?.mode ?? 'automatic',
      from: current,
      target,
      alternatives: alternatives.slice(0, container.failover.maxAttempts - 1),
      vmid,
      epoch,
      volid: chosen?.volid ?? null,
      backupAt: chosen == null ? null : madeByOurs(chosen),
      sourceAlive: source.alive,
      fence: [...fence],
      ...(view.leftAlone === undefined ? {} : { lowerVotes: view.leftAlone }),
      retire,
      ...(stopped === undefined ? {} : { stopped }),
      ...(ownVmid === undefined ? {} : { ownVmid }),
      ...(standby === null
        ? {}
        : { standby: { vmid: standby.vmid, node: standby.node, volid: standby.source } }),
      takes,
    },
    why: sentence(input, {
      from: current,
      to: targetName(target, container.cluster),
      vmid,
      backup: chosen,
      fence: [...fence],
      alone: view.leftAlone,
      stopped,
      standby,
    }),
  };
}

/** The current copy's config, as its node says. The backup that will be made of it has the same. */
function liveConfig(view: ClusterView, current: Incarnation): ArchivedConfig | null {
  return detailOf(view, current)?.config ?? null;
}

function sentence(
  { now, container: { cluster: home } }: Pick<Case, 'now' | 'container'>,
  {
    from,
    to,
    vmid,
    backup,
    fence,
    alone,
    stopped,
    standby,
  }: {
    from: Incarnation;
    to: string;
    vmid: number;
    backup: BackupView | null;
    fence: readonly string[];
    alone: FailoverAction['lowerVotes'];
    stopped: FailoverAction['stopped'];
    standby: StandbySeen | null;
  },
): string {
  const steps = [
    ...(fence.length > 0 ? [`power off ${fence.join(', ')}`] : []),
    ...(alone === undefined ? [] : [`lower the votes that ${alone.node} expects`]),
    ...(standby === null
      ? [
          backup === null
            ? `${stopped === undefined ? 'stop and back up' : 'back up the stopped'} ${ctOrVm(from)} on ${from.node}`
            : `take the backup of ${formatAgo(madeByOurs(backup), now)}`,
          `restore it on ${to} as ${ctOrVm({ vmid, type: from.type })}${stopped === undefined ? '' : ', not started'}`,
        ]
      : [
          `start the standby ${ctOrVm(standby)} on ${to}, restored from the backup of ${formatAgo(standby.backupAt, now)}`,
        ]),
  ];
  return `${steps.join(', ')}, in place of ${copyName(from, home)}`;
}

function nothing(gate: Gate): FailoverOutcome {
  return { gates: [gate], rejected: [], action: null, why: '' };
}
