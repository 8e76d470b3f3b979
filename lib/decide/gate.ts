import type { Decision, FailoverRequest, Gate, GateCause } from '../model/decision.ts';
import { ruleOf, type GateAction, type GateName } from '../model/gate-rules.ts';
import { INTERNAL } from '../model/internal.ts';
import { storedDecision, TOLD } from '../model/state/told.ts';
import type { Advice } from '../util/advice.ts';

export function pass(gate: GateName, evidence: string): Gate {
  return { gate, ok: true, evidence, flip: null };
}

export function fail(gate: GateName, evidence: string, remedy: Advice | null): Gate {
  return { gate, ok: false, evidence, flip: remedy };
}

/** A failed gate that will pass with time, so no action is required. */
export function waitGate(gate: GateName, evidence: string, remedy: Advice | null): Gate {
  return { ...fail(gate, evidence, remedy), waits: true };
}

/** The waiting gate, with the time at which it will pass. */
export function until(dueAt: number | undefined, gate: Gate): Gate {
  return { ...gate, [INTERNAL]: { ...gate[INTERNAL], dueAt } };
}

export function withCause(gate: Gate, cause: GateCause): Gate {
  return { ...gate, [INTERNAL]: { ...gate[INTERNAL], cause } };
}

/** The gate's cause, if it is of that kind. */
export function gateCause<Kind extends GateCause['kind']>(gate: Gate | undefined, kind: Kind) {
  const isOfKind = (cause?: GateCause): cause is Extract<GateCause, { kind: Kind }> => cause?.kind === kind;
  const cause = gate?.[INTERNAL]?.cause;
  return isOfKind(cause) ? cause : undefined;
}

/** The gates that the action must pass. */
export function gatesFor(action: GateAction, gates: readonly Gate[]): Gate[] {
  return gates.filter((gate) => ruleOf(gate).blocks.includes(action));
}

export function allows(action: GateAction, gates: readonly Gate[]): boolean {
  return gatesFor(action, gates).every(({ ok }) => ok);
}

/**
 * The failed gate to report: one that needs an operator, before one that passes with time. Undefined: all gates pass.
 */
export function blockingGate(gates: readonly Gate[]): Gate | undefined {
  const failed = gates.filter(({ ok }) => !ok);
  const blocking = failed.filter(({ waits }) => waits !== true);
  return blocking.find((gate) => ruleOf(gate).expires !== true) ?? blocking[0] ?? failed[0];
}

/** Whether the decision is about a failback. No other decision has the `home` gate. */
export function isFailback({ gates }: Pick<Decision, 'gates'>): boolean {
  return gates.some(({ gate }) => gate === 'home');
}

/** The decision with a failed gate as its reason, and without an action. `gates`: all gates that were checked. */
export function stopAt(
  decision: Decision,
  kind: 'wait' | 'blocked',
  gate: Gate,
  gates: readonly Gate[] = [...decision.gates, gate],
): Decision {
  const why = `${gate.gate}: ${gate.evidence}`;
  return {
    ...decision,
    kind,
    why,
    gates: [...gates],
    action: null,
    [INTERNAL]: { ...decision[INTERNAL], stoppedBy: gate },
  };
}

/** The failed gate that is the decision's reason; undefined: the reason is not one of its gates. */
export function stoppingGate(decision: Decision): Gate | undefined {
  return decision.gates.find((gate) => gate === decision[INTERNAL]?.stoppedBy);
}

/** The backup that blocks the decision only by its age, as a request would accept it. */
export function tooOldBackup({ gates }: Pick<Decision, 'gates'>): FailoverRequest['backup'] {
  return gates.map((gate) => gateCause(gate, 'unaccepted-backup')).find((cause) => cause?.isTooOld)?.backup;
}

/** The distinct warnings about nodes on which no autostart block can be set. */
export function bootWarnings(gates: readonly Gate[]): string[] {
  return [...new Set(gates.flatMap((gate) => gateCause(gate, 'unblockable')?.warning ?? []))];
}

/** Whether a failover waits only because running operations have all restore slots. */
export function isQueued({ kind, gates }: Decision): boolean {
  return kind === 'wait' && gates.some(({ gate, ok }) => gate === 'turn' && !ok);
}

/** What the state keeps of a guest's last decision, in `told`: its kind, and the gates that have failed. */
export function decisionEntry({ container, kind, gates }: Decision): [key: string, signature: string] {
  return [TOLD.decision + container, [kind, ...gates.filter((g) => !g.ok).map((g) => g.gate)].join(' ')];
}

/** Whether the last poll has found a guest's failover due, with or without a free slot. */
export function wasFailoverDue(reported: Readonly<Record<string, string>>, guest: string): boolean {
  const last = storedDecision(reported, guest);
  if (last?.kind === 'failover') return last.failedGates.length === 0;
  return last?.kind === 'wait' && last.failedGates.join() === 'turn';
}

/** The nodes whose confirmation the guest waits for; none if something else blocks its failover, too. */
export function nodesAwaitingConfirmation({ gates }: Decision): string[] {
  const failed = gates.filter(({ ok }) => !ok);
  return failed.every(({ confirms }) => confirms !== undefined)
    ? failed.flatMap(({ confirms }) => confirms ?? [])
    : [];
}
