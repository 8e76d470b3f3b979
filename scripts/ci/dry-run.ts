/** Reads the JSON of `failover --dry-run` and `failback --dry-run`. */

import * as z from 'zod';
import { StoredDecision } from '../../lib/model/decision.ts';
import { textOf } from '../../lib/util/advice.ts';
import type { ExitCode } from '../../lib/util/errors.ts';
import { refuseIfMain } from '../run-if-main.ts';
import type { Program } from './program.ts';

const WithPlan = z.object({ plan: z.string().optional() });
/** One guest, or several, or none that has to move. */
const Output = z.union([
  StoredDecision.extend(WithPlan.shape).transform((one) => ({ plan: one.plan, decisions: [one] })),
  WithPlan.extend({ decisions: z.array(StoredDecision).default([]) }),
]);

export interface DryRun {
  readonly code: ExitCode;
  readonly plan?: string | undefined;
  readonly decisions: readonly StoredDecision[];
  readonly text: string;
}

export async function dryRun(proxwarden: Program, words: readonly string[]): Promise<DryRun> {
  const { code, stdout } = await proxwarden([...words, '--dry-run', '--json']);
  const { plan, decisions } = Output.parse(JSON.parse(stdout || '{}'));
  // Without a decision, only the command's own text explains why.
  const text =
    decisions.length === 0
      ? (await proxwarden([...words, '--dry-run'])).text
      : decisions.flatMap(describe).join('\n');
  return { code, plan, decisions, text };
}

/** The action, or the obstacle and its fixes. */
function describe({ container, why, gates }: StoredDecision): string[] {
  // Whoever dispatches a workflow may have no shell on the ProxWarden host.
  const inWorkflow = (gate: string, advice: string): string =>
    gate === 'source' && advice.includes(`\`proxwarden failover ${container} --planned\``)
      ? 'to move it, run the workflow with `mode: planned`'
      : advice;
  return [
    `${container}: ${why}`,
    ...gates.flatMap(({ gate, ok, flip }) =>
      ok || flip === null ? [] : [`  → ${inWorkflow(gate, textOf(flip))}`],
    ),
  ];
}

refuseIfMain(import.meta.url);
