/** The end of the suite's report: the results on each combination, and which of its parts were real. */

import { groupBy } from '../../lib/util/lists.ts';
import { nameOf, type Combination } from './combination.ts';
import type { Variant } from './sequence.ts';

export interface Outcome {
  readonly variant: Pick<Variant, 'label' | 'combination'>;
  readonly hasPassed: boolean;
  /** The number of skipped steps. */
  readonly skipped: number;
  /** The version of each Node.js that ran ProxWarden, and its machine. */
  readonly nodeJs: readonly string[];
  readonly ms: number;
}

type Result = 'ok' | 'skip' | 'FAIL';

/** `types`: the type of each storage. `standIns`: as the config declares them. */
export function summarize(
  title: string,
  outcomes: readonly Outcome[],
  types: ReadonlyMap<string, string>,
  standIns: Readonly<Record<string, string>>,
): string {
  const lines: string[] = [];
  for (const [name, group] of groupBy(outcomes, ({ variant }) => nameOf(variant.combination))) {
    const parts = group
      .slice(0, 1)
      .flatMap(({ variant }) => describeParts(variant.combination, types, standIns));
    const results = [...groupBy(group, ({ nodeJs }) => nodeJs.join(', '))].flatMap(([nodeJs, same]) => [
      `with Node.js ${nodeJs}:`,
      ...same.map(describeOutcome),
    ]);
    lines.push(name, ...[...parts, ...results].map((line) => `  ${line}`), '');
  }
  const count = (result: Result): number => outcomes.filter((each) => resultOf(each) === result).length;
  const total = `${title}: ${count('ok')} passed, ${count('FAIL')} failed, ${count('skip')} with skipped steps`;
  return [...lines, total].join('\n');
}

function resultOf({ hasPassed, skipped }: Outcome): Result {
  if (!hasPassed) return 'FAIL';
  return skipped > 0 ? 'skip' : 'ok';
}

function describeOutcome(outcome: Outcome): string {
  return `${resultOf(outcome).padEnd(4)}  ${outcome.variant.label} (${Math.ceil(outcome.ms / 60_000)} min)`;
}

function describeParts(
  { guest, storage, backup }: Combination,
  types: ReadonlyMap<string, string>,
  standIns: Readonly<Record<string, string>>,
): string[] {
  const storages = [...new Set([storage, backup])];
  const parts = [
    { name: 'nodes', standIn: standIns['nodes'] },
    { name: guest, standIn: standIns[guest] },
    ...storages.map((id) => ({ name: `${id} (${types.get(id) ?? 'unknown type'})`, standIn: standIns[id] })),
    { name: 'smart plugs and notification targets', standIn: 'served by the suite' },
  ];
  const real = parts.filter(({ standIn }) => standIn === undefined).map(({ name }) => name);
  return [
    `real: ${real.join(', ') || 'nothing'}`,
    ...parts.flatMap(({ name, standIn }) =>
      standIn === undefined ? [] : [`stand-in for ${name}: ${standIn}`],
    ),
  ];
}
