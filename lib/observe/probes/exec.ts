/** The exec check: a monitoring plugin. Exit 0 is OK, 1 a warning, 2 critical, 3 (and anything else) unknown. */

import type { ProbeSpec } from '../../model/inventory/probe.ts';
import { redact } from '../../util/redact.ts';
import { foreignText } from '../../util/text.ts';
import { ProbeError, type Attempt, type AttemptOutcome } from './attempt.ts';

/**
 * Runs the plugin. A warning counts as ok: the service responds, and being slow is no reason to move a guest. Only the
 * exit codes 0 and 1 are a sign of life. Rejects with ProbeError when there is no exit code. "Unknown" is inconclusive:
 * it implies neither up nor down.
 */
export async function execAttempt(
  spec: Extract<ProbeSpec, { kind: 'exec' }>,
  attempt: Attempt,
): Promise<AttemptOutcome> {
  const { deps, signal, timeoutMs } = attempt;
  const result = await deps.exec({
    file: spec.path,
    args: spec.args,
    env: { PATH: deps.path, LC_ALL: 'C' },
    stdin: '',
    // The attempt's signal kills the plugin at the deadline. An equal timeout here would race with it for the message.
    timeoutMs: timeoutMs * 2,
    signal,
  });
  if (result.exitCode === null) throw new ProbeError(result.failure ?? 'no exit code', false, true);
  const line = firstLine(result.stdout) || firstLine(result.stderr);
  const ok = result.exitCode === 0 || result.exitCode === 1;
  if (ok) attempt.markAlive();
  if (result.exitCode === 0 && line === '') return { ok };
  const unknown = !ok && result.exitCode !== 2;
  return { ok, unknown, reason: `exit ${result.exitCode}${line === '' ? '' : `: ${line}`}` };
}

/** The first line that is not empty. */
function firstLine(output: string): string {
  // Secrets are masked before the line is cut short, since half a secret would not be recognised.
  for (const line of redact(output).split(/\r?\n/)) {
    const text = foreignText(line);
    if (text !== '') return text;
  }
  return '';
}
