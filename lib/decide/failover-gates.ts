/** The gates of a failover, beyond those that every action has to pass. Pure. */
import { ctOrVm } from '../model/guest-kind.ts';
import { knownMacs } from './backups/identity.ts';
import type { Container } from '../model/inventory.ts';
import { formatDuration } from '../units.ts';
import {
  acceptance,
  acceptedBackup,
  ageText,
  chooseBackup,
  lossOf,
  type BackupChoice,
  type BackupRules,
} from './backups/choose.ts';
import type { BackupView } from '../model/storage.ts';
import type { Case } from './case.ts';
import { fail, notYet, pass } from './gate.ts';
import { mayHaveWrittenUntil } from './nodes/silent-since.ts';
import { withConfirmation } from './nodes/confirmation.ts';
import { fenceable, fenceBackoff } from './nodes/may-fence.ts';
import { copyName } from './copies/names.ts';
import type { ClusterView, Observation } from '../model/observation.ts';
import type { FailoverAction, Gate, Incarnation } from '../model/decision.ts';
import type { ArchivedConfig } from '../model/guest-config.ts';
import type { StandbySeen } from '../model/standby.ts';
import type { Placement } from './target/placement.ts';
import { isEnough, proofOf, waysUp } from './proof/proof.ts';
import { doubtText, proofSummary, proofText } from './proof/words.ts';
import { containerIn, targetName } from './copies/clusters-and-vmids.ts';
import type { Bar, RestoreIssue } from './target/issue.ts';
import { retirement } from './proof/return.ts';
import { freshBackupGate, unreadList } from './backups/fresh.ts';
import { movingGate } from './copies/same-vmid.ts';
import { stoppedSource } from './source.ts';
import { unlistedBackup } from './standby/choose.ts';
import { archiveOf } from '../model/volid.ts';
import { watchdogDue, watchdogText, withWatchdogOff } from './nodes/watchdog.ts';
import { INTERNAL } from '../model/internal.ts';

export function notLookedAt({ name, cluster: home }: Container, other: Incarnation): Gate {
  return fail(
    'proof',
    `${copyName(other, home)} can't be proven to be off: cluster ${other.cluster} has not been looked at`,
    `name cluster ${other.cluster} in the inventory, or under nodes of ${name}`,
  );
}

/** The gate that keeps an original from starting again. The configs of earlier copies are where they were. */
export function returnGate(
  { container, inventory, state }: Case,
  view: ClusterView,
  other: Incarnation,
  how: { alive: boolean; isSource: boolean; config: ArchivedConfig | null },
): { readonly retire: FailoverAction['retire']; readonly gate: Gate } {
  if (!how.isSource || container.failover.identity !== 'same-vmid')
    return retirement(container, other, view, how.alive, state);
  const cluster = inventory.clusters[view.cluster];
  return {
    retire: 'config-moved',
    gate: movingGate({ container, current: other, view, cluster, config: how.config }),
  };
}

/**
 * Returns one gate for everything that prevents a restore anywhere, and one for everything that a restore loses; none
 * when there is nothing to say.
 */
export function restoreGates(issues: readonly RestoreIssue[]): Gate[] {
  const bars = issues.filter((issue) => issue.severity === 'blocks');
  const losses = issues.filter((issue) => issue.severity === 'loses');
  const text = (of: readonly RestoreIssue[]): string => of.map((issue) => issue.what).join('; ');
  const fixes = bars.flatMap(({ fix }) => (fix === null ? [] : [fix]));
  return [
    ...(bars.length === 0 ? [] : [fail('restore', text(bars), [...new Set(fixes)].join('; '))]),
    ...(losses.length === 0 ? [] : [pass('restore', `with these losses: ${text(losses)}`)]),
  ];
}

export function targetGate(
  { failover, cluster: home }: Container,
  { targets, rejected, unsure }: Placement,
): Gate {
  const [target, ...alternatives] = targets;
  if (target !== undefined)
    return pass(
      'target',
      [
        `${targetName(target, home)}${failover.placement === 'spread' && alternatives.length > 0 ? ' (most memory free)' : ''}${alternatives.length > 0 ? `, then ${alternatives.map((t) => targetName(t, home)).join(', ')}` : ''}`,
        ...unsure,
      ].join('; '),
    );
  const others = rejected.filter((r) => r.cause !== 'current-node');
  const said = others.length === 0 ? rejected : others;
  const soon = rejected.find((r) => r.waits === true);
  const fix = (soon ?? rejected.find((r) => r.fix !== undefined))?.fix;
  return (soon === undefined ? fail : notYet)(
    'target',
    `no node can take it: ${said.map((r) => `${r.what}: ${r.why}`).join('; ') || 'the inventory names none'}`,
    fix ?? roomAdvice(said.map((r) => r.cause)),
  );
}

export function proofGate(
  input: Case,
  view: ClusterView,
  other: Incarnation,
  how: { alive: boolean; isSource: boolean; fence: Set<string> },
): Gate {
  const { container, observation, now } = input;
  const probes = observation.probes[container.name] ?? [];
  // Probes speak for the current copy. A superseded one shares its addresses, so it can't be expected to be silent
  // while the current one answers: its own node's word (P2) or a fence (P3) counts.
  const prove = (seen: Observation) =>
    proofOf({
      incarnation: other,
      observation: seen,
      probes: how.isSource ? probes : [],
      inventory: input.inventory,
      state: input.state,
      now,
    });
  const proof = prove(observation);
  const key = copyName(other, container.cluster);
  const text = proofText(proof, other, container.cluster);
  if (isEnough(proof, container.failover)) return { ...pass('proof', text), level: proof.level };
  if (how.isSource && how.alive)
    return pass(
      'proof',
      `${key} ${stoppedSource(input, view, other) === undefined ? 'will be stopped' : 'is stopped'}, and its node must say so (P2)`,
    );
  const where = `${other.cluster}/${other.node}`;
  // A person who asks for the failover may have repaired the device.
  const backoff = input.request === undefined ? fenceBackoff(input.state, where, now) : null;
  const fenced = fenceable(input, view, other.node) ?? backoff;
  if (fenced === null) {
    how.fence.add(where);
    return pass('proof', `${text}; the fence will switch ${other.node} off first (P3)`);
  }
  const unproven = (gate: typeof notYet, detail: string, flip: string): Gate => ({
    ...gate('proof', `${doubtText(proof, other, container)}; ${detail}`, flip),
    [INTERNAL]: {
      unproven: { copy: other, summary: proofSummary(proof, other, container.cluster) },
      plainEvidence: `${doubtText(proof, other, container, { withLevel: false })}; ${detail}`,
    },
  });
  const due = watchdogDue(view, other.node);
  if (due !== null && isEnough(prove(withWatchdogOff(observation, view, other.node)), container.failover))
    return unproven(notYet, due.detail, 'wait, or power it off by hand');
  const gate = unproven(
    fail,
    `${fenced}${watchdogText(view, other.node)}`,
    waysUp(proof, container.failover).join('; '),
  );
  const confirmed = withConfirmation(input, other);
  return confirmed !== null && isEnough(prove(confirmed), container.failover)
    ? { ...gate, confirms: where }
    : gate;
}

/** Advice for a container that no node can take, by the reasons of its nodes. */
function roomAdvice(causes: readonly Bar['cause'][]): string {
  if (causes.includes('vmid-taken')) return 'free that vmid, or give the copies others under failover.vmids';
  if (causes.includes('backup-storage'))
    return 'compare backup.storage and failover.restoreStorage with `pvesm status`; the token needs Datastore.Audit on them';
  if (causes.every((cause) => cause === 'offline' || cause === 'current-node'))
    return 'bring that node back, or name another one under nodes';
  return 'make room on one of its nodes, or name another one under nodes';
}

/** `standby`: it has to hold the newest backup, or one that is no longer listed and newer than those that are. */
export function backupGate(
  input: Case,
  view: ClusterView,
  current: Incarnation,
  { alive, standby }: { readonly alive: boolean; readonly standby: StandbySeen | null },
): { gate: Gate; choice: BackupChoice | null } {
  const { container, observation, record, request, now } = input;
  if (alive && request?.backup === undefined)
    return {
      choice: null,
      gate: freshBackupGate(
        view,
        containerIn(container, current.cluster),
        current,
        observation.backups,
        record,
      ),
    };
  const macs = knownMacs(container, current, observation, record);
  const wroteUntil = alive ? now : mayHaveWrittenUntil(input.state, input.inventory, current, now);
  const rules = { container, current, macs, now, wroteUntil, named: request?.backup };
  const unlisted = standby === null ? null : unlistedBackup(standby, { container, current, observation });
  const choice = chooseBackup([...observation.backups, ...(unlisted === null ? [] : [unlisted])], rules);
  const { chosen } = choice;
  const unread = unreadList(observation, container, current);
  if (chosen === null && unread !== null) return { choice, gate: unreadGate(unread) };
  if (chosen === null) return { choice, gate: noBackupGate(choice, rules, observation.backups) };
  if (standby !== null && !isSame(chosen.volid, standby.source)) {
    const evidence = `it holds ${standby.source}, and ${chosen.volid} is the one to use`;
    return { choice, gate: fail('standby', evidence, null) };
  }
  const doubt =
    chosen === unlisted
      ? `${chosen.storage} does not list it any more, and the standby was made of it before`
      : choice.doubt;
  const lost = `${chosen.volid}, ${ageText(chosen, rules)}: what was written since is lost${choice.isEarlier === true ? `; ${ctOrVm(current)} was restored from it, and has no usable backup of its own` : ''}`;
  return { choice, gate: pass('backup', doubt === null ? lost : `${lost}; ${doubt}`) };
}

/** Whether there is a backup is not known, so each run asks again. */
function unreadGate(why: string): Gate {
  return fail(
    'backup',
    `the list of backups can't be read: ${why}`,
    'see why that storage does not answer: the next run asks again',
  );
}

/** Why no backup may be used, and what a person can do about it. */
function noBackupGate(
  { tooOld, rejected, isClockWrong, unclaimed }: BackupChoice,
  rules: BackupRules,
  backups: readonly BackupView[],
): Gate {
  const { container, current } = rules;
  const { name, backup } = container;
  const unlessAccepted = (usable: BackupView, evidence: string, flip: string): Gate => ({
    ...fail('backup', evidence, flip),
    [INTERNAL]: { acceptable: acceptedBackup(usable, rules) },
  });
  if (tooOld !== null)
    return unlessAccepted(
      tooOld,
      lossOf(tooOld, rules) > backup.maxAgeMs
        ? `the newest usable backup is ${ageText(tooOld, rules)}, and backup.maxAge is ${formatDuration(backup.maxAgeMs)}`
        : `the newest usable backup is of an earlier copy, and ${ageText(tooOld, rules)}`,
      `accept the loss: ${acceptance(container, tooOld, rules)}`,
    );
  const named = rules.named?.volid;
  if (named !== undefined && !backups.some((b) => isSame(b.volid, named)))
    return fail(
      'backup',
      `there is no backup ${named} of ${name} on ${backup.storage}`,
      `\`proxwarden backup list ${name}\` shows those that there are`,
    );
  const undated = isClockWrong === true ? rejected.at(-1) : undefined;
  const newest = backups.find(({ volid }) => volid === undated?.what);
  if (undated !== undefined && newest !== undefined)
    return unlessAccepted(
      newest,
      `nobody can say how old the newest backup of ${name} is: ${undated.what} was ${undated.why}`,
      `set the clocks right (\`timedatectl\`), and the next run goes on; or ${acceptance(container, newest, rules)}`,
    );
  if (unclaimed !== undefined)
    return unlessAccepted(
      unclaimed,
      `${ctOrVm(current)} has backups on ${backup.storage}, but whether they are those of ${name} is not known: ${current.node} fell silent before its MAC addresses had been read`,
      `if no other cluster has its backups there, ${acceptance(container, unclaimed, rules)}`,
    );
  const reasons = rejected.slice(0, 3).map((r) => `${r.what}: ${r.why}`);
  return fail(
    'backup',
    `no usable backup of ${ctOrVm(current)} on ${backup.storage}${reasons.length > 0 ? ` (${reasons.join('; ')})` : ''}`,
    'make one, or correct backup.storage',
  );
}

/** Whether two volids name the same archive, whatever their storages are called. */
function isSame(one: string, other: string): boolean {
  return archiveOf(one) === archiveOf(other);
}
