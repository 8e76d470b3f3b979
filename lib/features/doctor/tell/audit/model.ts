/** Builds the audit (“If this node fails now”): the findings of `doctor` by node, worst first. Pure. */

import { targetLabel } from '../../../../decide/copies/clusters-and-vmids.ts';
import { gateCause } from '../../../../decide/gate.ts';
import { isGuestStoppedManually } from '../../../../decide/health/manual-stop.ts';
import { nodeKey } from '../../../../model/cluster/node-key.ts';
import type { Observation } from '../../../../model/cluster/observation.ts';
import { roleInView } from '../../../../model/copies/guest-role.ts';
import { textOf } from '../../../../util/advice.ts';
import { groupBy } from '../../../../util/lists.ts';
import { listed } from '../../../../util/text.ts';
import { BOOT_RISKS } from '../../decide/cluster/boot-hold.ts';
import { BOOT_PRICES } from '../../decide/cluster/mutual-boot.ts';
import { WATCHDOG_RISKS } from '../../decide/cluster/watchdog.ts';
import type { DoctorFinding } from '../../decide/facts.ts';
import { blockReason, remedy } from '../../decide/predictions/block-reason.ts';
import type { RecoveryTime, Consequence } from '../../decide/predictions/consequence.ts';

export interface AuditedGuest {
  readonly container: string;
  /** Absent: a container. */
  readonly type?: 'qemu';
  /** `by-hand`: the guest recovers once an operator runs `commands`. */
  readonly outcome: 'automatic' | 'by-hand' | 'stays-down';
  /** The node on which the guest recovers; null: it does not recover. */
  readonly to: string | null;
  /** The recovery time; null: the guest does not recover, or no restore has been measured yet. */
  readonly back: RecoveryTime | null;
  /** The data loss in milliseconds: the age of the backup that would be used. Null: the guest does not recover. */
  readonly lostMs: number | null;
  /**
   * The data loss if the node fails just before the next scheduled backup; null: the guest does not recover, or no
   * backup is scheduled.
   */
  readonly worstLossMs: number | null;
  /** The longest time between the guest's recent backups; null: it does not recover, has too few, or has no job. */
  readonly measuredGapMs: number | null;
  /** The settings that the copy would run without; absent: none. */
  readonly lacks?: readonly string[];
  readonly standby?: Consequence['standby'];
  /** If the guest fails while its node is online, it is restarted automatically, but not moved. */
  readonly autoRestart?: true;
  /** Why the guest does not recover automatically; null: it does. */
  readonly why: string | null;
  readonly commands: readonly string[];
  /** In a mutual pair: the node on which to run them. */
  readonly runOn?: string;
  /** The smallest change that would help; null: none is needed, or none is known. */
  readonly remedy: string | null;
}

export interface NodeAudit {
  readonly cluster: string;
  readonly node: string;
  /** The node is down already. */
  readonly isDown: boolean;
  /** Guests that stay down come first, then those that need an operator, then the rest, longest outage first. */
  readonly containers: readonly AuditedGuest[];
  /** Manually stopped guests. They stay stopped, even if the node fails. */
  readonly off: readonly { readonly container: string; readonly why: string }[];
  /** The number of unprotected guests running on the node. */
  readonly others: number;
  /** Why some guests would be delayed, or would go down again immediately; null: none would. */
  readonly slowed: Pick<DoctorFinding, 'text' | 'fix'> | null;
  /** Why no alert would arrive; absent: no reason is known. */
  readonly alertsLost?: Pick<DoctorFinding, 'text' | 'fix'>;
}

export interface AuditInput {
  readonly observation: Pick<Observation, 'clusters'>;
  readonly consequences: readonly Consequence[];
  readonly findings: readonly DoctorFinding[];
  /** Audit only nodes that host one of these guests; undefined: all nodes. */
  readonly only?: ReadonlySet<string> | undefined;
  readonly now: number;
}

/** The order of outcomes, the worst first. */
export const OUTCOME_RANK = { 'stays-down': 0, 'by-hand': 1, automatic: 2 } as const;

/** Audits every online node. Nodes with guests that would stay down come first. */
export function auditOf({ observation, consequences, findings, only, now }: AuditInput): NodeAudit[] {
  const found = groupBy(consequences, nodeKey);
  // If a node failure costs quorum, its decisions contain neither the location nor the type of the copies.
  const vms = new Set(
    consequences.flatMap(({ container, decision }) => (decision.current?.type === 'qemu' ? [container] : [])),
  );
  const restarted = new Set(
    consequences.flatMap(({ container, restarts, decision }) =>
      restarts && decision.gates.some(({ gate, ok }) => gate === 'auto' && !ok) ? container : [],
    ),
  );
  const nodes = Object.values(observation.clusters).flatMap((view) =>
    view.nodes.flatMap(({ name, online }): NodeAudit[] => {
      const all = found.get(nodeKey({ cluster: view.cluster, node: name })) ?? [];
      const nodeFailures = all.filter(({ event }) => event === 'node-dies');
      const own = nodeFailures.filter(({ decision }) => !isGuestStoppedManually(decision.verdict));
      if (nodeFailures.length === 0 && (!online || only !== undefined)) return [];
      // Use all events: if a node failure costs quorum, its decisions don't include copies that have moved.
      const here = new Set(all.map(({ decision }) => decision.current?.vmid));
      const others = view.guests.filter(
        (g) =>
          g.node === name &&
          g.status === 'running' &&
          !here.has(g.vmid) &&
          ['copy', 'other'].includes(roleInView(view, g)),
      );
      const alerts = findings.find((f) =>
        f.id === 'instance-silent'
          ? f.cluster !== view.cluster
          : (f.id === 'alerts-on-node' || f.id === 'buttons-on-node') &&
            f.cluster === view.cluster &&
            f.name === name,
      );
      return [
        {
          cluster: view.cluster,
          node: name,
          isDown: !online,
          containers: own
            .map((consequence) => ({
              ...audited(consequence, now),
              ...(vms.has(consequence.container) ? { type: 'qemu' as const } : {}),
              ...(restarted.has(consequence.container) ? { autoRestart: true as const } : {}),
            }))
            .toSorted(worstFirst),
          off: nodeFailures.flatMap(({ container, decision: { verdict } }) =>
            isGuestStoppedManually(verdict) ? [{ container, why: verdict.reason }] : [],
          ),
          // With `only`, the rest of the inventory would be counted as unprotected.
          others: only === undefined ? others.length : 0,
          slowed:
            own.length === 0
              ? null
              : (findings.find(
                  (f) => f.id === 'limits-low' && f.cluster === view.cluster && f.name === name,
                ) ?? watchdogResetWarning(findings, view.cluster, name)),
          ...(alerts === undefined ? {} : { alertsLost: { text: alerts.text, fix: alerts.fix } }),
        },
      ];
    }),
  );
  const worst = ({ containers }: NodeAudit): number => OUTCOME_RANK[containers[0]?.outcome ?? 'automatic'];
  return nodes.toSorted((a, b) => worst(a) - worst(b));
}

/** A warning if the node that survives the failure of `node` has an armed watchdog, and would therefore be reset. */
function watchdogResetWarning(
  findings: readonly DoctorFinding[],
  cluster: string,
  node: string,
): NodeAudit['slowed'] {
  const armed = findings.find(
    (f) => f.id === 'watchdog-armed' && f.cluster === cluster && f.name !== node,
  )?.name;
  if (armed === undefined) return null;
  return {
    text: `${armed} would reset with all its guests 70 s later because its HA watchdog is armed`,
    fix: `wait ten minutes, or run \`systemctl restart pve-ha-lrm\` on ${armed} while all nodes are online`,
  };
}

function audited(consequence: Consequence, now: number): AuditedGuest {
  const { container, outcome, action, back = null, commands } = consequence;
  const isBack = outcome === 'automatic' || outcome === 'by-hand';
  return {
    container,
    outcome: isBack ? outcome : 'stays-down',
    to: action === null ? null : targetLabel(action.target, action.from.cluster),
    back,
    lostMs: action?.backupAt == null ? null : Math.max(now - action.backupAt, 0),
    worstLossMs: consequence.worstLossMs ?? null,
    measuredGapMs: consequence.measuredGapMs ?? null,
    ...(consequence.standby === undefined ? {} : { standby: consequence.standby }),
    ...(isBack && action?.lacks !== undefined ? { lacks: action.lacks } : {}),
    why: outcome === 'automatic' ? null : blockReason(consequence),
    commands,
    ...(consequence.runOn === undefined ? {} : { runOn: consequence.runOn }),
    remedy: isBack ? null : remedy(consequence),
  };
}

export type Advice = Pick<DoctorFinding, 'text' | 'fix' | 'commands'>;

/** The ways in which an original can still start beside its copy after a boot, and the cost of preventing that. */
export function bootRisks(findings: readonly DoctorFinding[]): Advice[] {
  return findings.flatMap(({ id, text, fix, commands }) =>
    [...BOOT_RISKS, ...BOOT_PRICES, ...WATCHDOG_RISKS, 'pair-risk'].includes(id)
      ? [{ text, fix, commands }]
      : [],
  );
}

/** The guests that ProxWarden needs, and so neither restarts nor moves. */
export function neededGuestRisks(consequences: readonly Consequence[]): Advice[] {
  return consequences.flatMap(({ event, container, decision }) => {
    const gate = decision.gates.find((each) => gateCause(each, 'needed-guest') !== undefined);
    if (event !== 'service-dies' || gate === undefined) return [];
    const text = `if the service of ${container} fails, ProxWarden only alerts: ${gate.evidence}`;
    return [{ text, fix: textOf(gate.flip), commands: [] }];
  });
}

export type UnauditedGuest = Pick<DoctorFinding, 'name' | 'text' | 'fix'>;

/** The guests whose entry selects no guest or the wrong one, so that no node's audit covers them. */
export function unauditedGuests(findings: readonly DoctorFinding[]): UnauditedGuest[] {
  return findings.flatMap(({ id, name, text, fix }) =>
    id === 'container-missing' || id === 'check-other-guest' ? [{ name, text, fix }] : [],
  );
}

/** Advice for reducing data loss: backup jobs that could run more often, and replicas newer than their backups. */
export function rpoAdvice(findings: readonly DoctorFinding[]): Advice[] {
  return findings.flatMap(({ id, text, fix, commands }) =>
    ['backup-gap', 'backup-five-minutes', 'backup-more-often', 'replica-newer'].includes(id)
      ? [{ text, fix, commands }]
      : [],
  );
}

function worstFirst(a: AuditedGuest, b: AuditedGuest): number {
  return (
    OUTCOME_RANK[a.outcome] - OUTCOME_RANK[b.outcome] ||
    (b.back?.ms ?? 0) - (a.back?.ms ?? 0) ||
    (b.lostMs ?? 0) - (a.lostMs ?? 0)
  );
}

/** One sentence for each guest whose copy would run without a setting. */
export function lossTexts(guests: readonly AuditedGuest[]): string[] {
  return guests.flatMap(({ container, to, lacks }) =>
    lacks === undefined
      ? []
      : [`On ${to ?? 'its target'}, ${container} would lack ${listed(lacks, Infinity)}.`],
  );
}

/** The guests that would stay down, across all nodes. */
export function staysDown(audit: readonly NodeAudit[]): AuditedGuest[] {
  return audit.flatMap(({ containers }) => containers.filter(({ outcome }) => outcome === 'stays-down'));
}
