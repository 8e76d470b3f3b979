/** What the refusal of an operator's request says. Pure. */

import { nodeKey } from '../model/cluster/node-key.ts';
import type { BackupView } from '../model/cluster/storage.ts';
import type { Decision, FailoverRequest, Gate } from '../model/decision.ts';
import type { GateName } from '../model/gate-rules.ts';
import type { ProtectedGuest } from '../model/inventory/inventory.ts';
import { nextStep, type Remedy } from '../model/remedy.ts';
import { shellWord } from '../util/text.ts';
import { HOUR_MS } from '../util/units.ts';
import { acceptedBackup } from './backups/choose.ts';
import { targetLabel } from './copies/clusters-and-vmids.ts';
import type { GuestCase } from './decision-input.ts';
import { stoppingGate, adviceOf } from './gate.ts';

/** The gate that fails for the same cause, and whose advice would repeat or contradict that of the first. */
const ALSO_FAILS: Readonly<Partial<Record<GateName, GateName>>> = {
  ha: 'return',
  pending: 'target',
  quorum: 'home',
  lineage: 'home',
  outdated: 'home',
  source: 'home',
};

/**
 * The failed gates to report. The command itself asks for the confirmation that the guest's node is off, so that is an
 * obstacle only if it is the last one.
 */
export function obstaclesOf({ gates, current }: Decision): Gate[] {
  const failed = gates
    .filter(({ ok }) => !ok)
    .filter(({ gate }, _, all) => !all.some((cause) => ALSO_FAILS[cause.gate] === gate));
  const remaining = failed.filter(({ confirms }) => current === null || confirms !== nodeKey(current));
  return remaining.length > 0 ? remaining : failed;
}

/** The reason for a decision, as messages show it. `why` starts with the name of the gate, which only programs need. */
export function reasonOf(decision: Decision): string {
  const gate = stoppingGate(decision);
  return gate === undefined ? decision.why : gate.evidence;
}

export interface Refusal {
  readonly text: string;
  readonly next?: string | undefined;
  readonly remedies?: readonly Remedy[] | undefined;
}

/** Each obstacle, with the step that removes it. */
export function refusalsOf(decision: Decision): Refusal[] {
  const all = obstaclesOf(decision).map((gate) => ({ text: gate.evidence, ...nextStep(adviceOf(gate)) }));
  return all.length === 0 ? [{ text: decision.why }] : all;
}

/** The steps without the clauses that they repeat. A clause that concludes several steps stays with the last of them. */
export function withoutRepeats(steps: readonly string[]): string[] {
  const all = [...new Set(steps)].map((step) => step.split(/; (?=(?:[^`]*`[^`]*`)*[^`]*$)/));
  const given = new Set<string>();
  return all.flatMap((clauses, index) => {
    const isDueLater = (clause: string): boolean =>
      clause === clauses.at(-1) && all.slice(index + 1).some((later) => later.at(-1) === clause);
    const kept = clauses.filter((clause) => !given.has(clause) && !isDueLater(clause));
    for (const clause of kept) given.add(clause);
    return kept.join('; ') || [];
  });
}

/** The reasons, steps and dangerous remedies of several refusals, each once. */
export function combined(refusals: readonly Refusal[]): {
  reasons: string[];
  steps: string[];
  remedies: Remedy[];
} {
  return {
    reasons: [...new Set(refusals.map(({ text }) => text))],
    steps: withoutRepeats(refusals.flatMap(({ next }) => next ?? [])),
    remedies: [...new Map(refusals.map(({ next, remedies = [] }) => [next, remedies])).values()].flat(),
  };
}

/** How to recover from a failed node without the `refused` backup. The command checks the earlier one like any other. */
export function earlierBackupAdvice(
  { guest, observation, request, now }: GuestCase,
  refused: BackupView | null | undefined,
  node: string,
): string {
  const [earlier] = observation.backups
    .filter(
      ({ vmid, storage, at }) => vmid === refused?.vmid && storage === refused.storage && at < refused.at,
    )
    .filter(({ unfinished, verification }) => unfinished === null && verification !== 'failed')
    .toSorted((a, b) => b.at - a.at);
  if (earlier === undefined)
    return `bring ${node} back online, or choose another backup from \`proxwarden backup list ${guest.name}\` for --backup`;
  const backup = acceptedBackup(earlier, { now, wroteUntil: now });
  return `bring ${node} back online, or restore the previous backup with \`${failoverCommand(guest, { ...request, backup })}\``;
}

/** The command for a request. Advice that adds a flag keeps the others, or the previous refusal would return. */
export function failoverCommand(
  { name, cluster }: ProtectedGuest,
  { mode, to, backup, despitePause }: Partial<FailoverRequest> = {},
): string {
  return [
    `proxwarden failover ${name}`,
    ...(mode === 'planned' ? ['--planned'] : []),
    ...(to === undefined ? [] : [`--to ${targetLabel(to, cluster)}`]),
    ...(backup === undefined ? [] : [`--backup ${shellWord(backup.volid)}`]),
    ...(backup?.acceptAgeMs ? [`--accept-data-loss ${Math.ceil(backup.acceptAgeMs / HOUR_MS)}h`] : []),
    ...(despitePause === true ? ['--despite-pause'] : []),
  ].join(' ');
}
