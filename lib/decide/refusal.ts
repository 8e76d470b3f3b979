/** What the refusal of an operator's request says. Pure. */

import { nodeKey } from '../model/cluster/node-key.ts';
import type { BackupView } from '../model/cluster/storage.ts';
import type { Decision, FailoverRequest, Gate } from '../model/decision.ts';
import type { GateName } from '../model/gate-rules.ts';
import type { ProtectedGuest } from '../model/inventory/inventory.ts';
import { proxwarden } from '../model/steps/actions.ts';
import {
  advice,
  clausesOf,
  distinctAdvice,
  joinAdvice,
  textOf,
  type Advice,
  type Step,
} from '../util/advice.ts';
import { HOUR_MS } from '../util/units.ts';
import { acceptedBackup } from './backups/choose.ts';
import { targetLabel } from './copies/clusters-and-vmids.ts';
import type { GuestCase } from './decision-input.ts';
import { stoppingGate } from './gate.ts';

/** The gates that fail for the same cause, and whose advice would repeat or contradict that of the first. */
const ALSO_FAILS: Readonly<Partial<Record<GateName, readonly GateName[]>>> = {
  ha: ['return'],
  pending: ['target'],
  quorum: ['home', 'vmid'],
  lineage: ['home', 'vmid'],
  outdated: ['home', 'vmid'],
  source: ['home', 'vmid'],
};

/**
 * The failed gates to report. The command itself asks for the confirmation that the guest's node is off, so that is an
 * obstacle only if it is the last one.
 */
export function obstaclesOf({ gates, current }: Decision): Gate[] {
  const failed = gates
    .filter(({ ok }) => !ok)
    .filter(({ gate }, _, all) => !all.some((cause) => ALSO_FAILS[cause.gate]?.includes(gate) === true));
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
  readonly next?: Advice | undefined;
}

/** Each obstacle, with the step that removes it. */
export function refusalsOf(decision: Decision): Refusal[] {
  const all = obstaclesOf(decision).map((gate) => ({ text: gate.evidence, next: gate.flip ?? undefined }));
  return all.length === 0 ? [{ text: decision.why }] : all;
}

/** The advice without the clauses that it repeats. A clause that concludes several stays with the last of them. */
export function withoutRepeats(given: readonly Advice[]): Advice[] {
  const all = distinctAdvice(given).map(clausesOf);
  const endings = all.map((clauses) => textOf(clauses.at(-1)));
  const shown = new Set<string>();
  return all.flatMap((clauses, index) => {
    const isDueLater = (text: string): boolean =>
      text === endings[index] && endings.includes(text, index + 1);
    const kept = clauses.filter((clause) => !shown.has(textOf(clause)) && !isDueLater(textOf(clause)));
    for (const clause of kept) shown.add(textOf(clause));
    return kept.length === 0 ? [] : joinAdvice(kept, '; ');
  });
}

/** The reasons and steps of several refusals, each once. */
export function combined(refusals: readonly Refusal[]): {
  reasons: string[];
  steps: Advice[];
} {
  return {
    reasons: [...new Set(refusals.map(({ text }) => text))],
    steps: withoutRepeats(refusals.flatMap(({ next }) => next ?? [])),
  };
}

/** How to recover from a failed node without the `refused` backup. The command checks the earlier one like any other. */
export function earlierBackupAdvice(
  { guest, observation, request, now }: GuestCase,
  refused: BackupView | null | undefined,
  node: string,
): Advice {
  const [earlier] = observation.backups
    .filter(
      ({ vmid, storage, at }) => vmid === refused?.vmid && storage === refused.storage && at < refused.at,
    )
    .filter(({ unfinished, verification }) => unfinished === null && verification !== 'failed')
    .toSorted((a, b) => b.at - a.at);
  if (earlier === undefined)
    return advice`bring ${node} back online, or choose another backup from ${proxwarden('backup list', guest.name)} for --backup`;
  const backup = acceptedBackup(earlier, { now, wroteUntil: now });
  return advice`bring ${node} back online, or restore the previous backup with ${failoverStep(guest, { ...request, backup })}`;
}

/** The command for a request. Advice that adds a flag keeps the others, or the previous refusal would return. */
export function failoverStep(
  { name, cluster }: ProtectedGuest,
  { mode, to, backup, despitePause }: Partial<FailoverRequest> = {},
): Step {
  return proxwarden('failover', name, {
    planned: mode === 'planned',
    to: to && targetLabel(to, cluster),
    backup: backup?.volid,
    'accept-data-loss': backup?.acceptAgeMs ? `${Math.ceil(backup.acceptAgeMs / HOUR_MS)}h` : undefined,
    'despite-pause': despitePause,
  });
}
