/**
 * Runs hooks, the operator's executables, around a failover: with an argument array, no shell and only HOME inherited.
 */

import { userInfo } from 'node:os';
import { whyUnsafeToRun } from '../../inventory/resolve/programs.ts';
import type { Hook } from '../../model/inventory/references.ts';
import type { StepNote } from '../../model/step-note.ts';
import { FailedError, trySyscall } from '../../util/errors.ts';
import { redact } from '../../util/redact.ts';
import { foreignText } from '../../util/text.ts';
import type { OperationContext } from './steps.ts';

/**
 * Runs the hooks of one kind in order, passing the operation's details in the environment and as JSON on stdin. Throws
 * FailedError at the first hook that does not exit with 0. After an interruption the step's hooks run again, which a
 * hook can detect by the operation ID in PROXWARDEN_OPERATION.
 */
export async function runHooks(
  context: OperationContext,
  when: 'before' | 'after',
  hooks: readonly Hook[],
): Promise<StepNote> {
  const { runtime, signal } = context;
  const facts = hookVariables(context, when);
  for (const hook of hooks) {
    const why = whyUnsafeToRun(hook.path, runtime.env);
    if (why !== null) throw new FailedError(`hook ${hook.path} ${why}`);
    const result = await runtime.exec({
      file: hook.path,
      args: hook.args,
      env: {
        PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
        LC_ALL: 'C.UTF-8',
        // systemd sets no HOME for a unit without a user.
        HOME: runtime.env['HOME'] ?? trySyscall(() => userInfo().homedir) ?? '/',
        ...facts,
      },
      stdin: `${JSON.stringify(facts)}\n`,
      timeoutMs: hook.timeoutMs,
      signal,
    });
    if (result.exitCode === 0) continue;
    // Redact before truncating, because a truncated secret would not be recognized.
    const message = foreignText(
      redact(result.stderr.trim() || result.stdout.trim()).split('\n')[0] ?? '',
      200,
    );
    throw new FailedError(
      `hook ${hook.path} ${result.failure ?? (result.exitCode === null ? 'was killed by a signal' : `exited with code ${result.exitCode}`)}${message === '' ? '' : `: ${message}`}`,
    );
  }
  return hooks.length === 0
    ? { note: 'no hooks configured', result: 'skipped' }
    : `${hooks.length} of ${hooks.length} succeeded`;
}

function hookVariables({ op, guest }: OperationContext, when: 'before' | 'after'): Record<string, string> {
  const target = op.data.target ?? op.action?.target;
  const from = op.action?.from;
  return {
    PROXWARDEN_HOOK: when,
    PROXWARDEN_OPERATION: op.id,
    PROXWARDEN_CONTAINER: op.container,
    PROXWARDEN_CLUSTER: guest.cluster,
    PROXWARDEN_FROM_CLUSTER: from?.cluster ?? '',
    PROXWARDEN_FROM_NODE: from?.node ?? '',
    PROXWARDEN_FROM_VMID: String(from?.vmid ?? ''),
    PROXWARDEN_TO_CLUSTER: target?.cluster ?? '',
    PROXWARDEN_TO_NODE: target?.node ?? '',
    // A later attempt may have taken the next vmid.
    PROXWARDEN_TO_VMID: String(op.data.live?.vmid ?? op.action?.vmid ?? ''),
    PROXWARDEN_BACKUP: op.data.volid ?? op.action?.volid ?? '',
    PROXWARDEN_REASON: op.reason,
  };
}
