/**
 * Runs `pct restore` as root on the target, for configs that a token cannot restore. The result is an ordinary task of
 * root@pam, which is found in the node's task list and awaited through the API like any other. PVE's refusal of a vmid
 * that is in use still serves as the mutex.
 */

import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import { guestLabel } from '../../../model/cluster/guest-kind.ts';
import { proxwarden } from '../../../model/steps/actions.ts';
import { forNode, shellStep } from '../../../model/steps/steps.ts';
import type { PveApi } from '../../../pve/api.ts';
import type { RestoreRequest } from '../../../pve/requests.ts';
import { advice } from '../../../util/advice.ts';
import { PveError } from '../../../util/errors.ts';
import { foreignText } from '../../../util/text.ts';
import { findRootTask } from '../../operation/root-task.ts';
import { resolveNodeAddress, shellOf } from '../../operation/shell.ts';
import type { OperationContext } from '../../operation/steps.ts';

export interface PctRestore {
  readonly cluster: string;
  readonly node: string;
  readonly request: RestoreRequest;
  readonly config: ArchivedConfig;
}

/** The command's arguments. As through the API, there is no `--unique` and no `--start`. */
export function pctArguments({
  vmid,
  volid,
  storage,
  description,
  tags,
  mounts,
  nets,
  force = false,
  allowsOtherUid = false,
}: RestoreRequest): string[] {
  return [
    'restore',
    String(vmid),
    volid,
    ...(storage === undefined ? [] : ['--storage', storage]),
    '--onboot',
    '0',
    ...(force ? ['--force', '1'] : []),
    ...(allowsOtherUid ? ['--allow-identity-mismatch', '1'] : []),
    '--description',
    description,
    ...(tags === null ? [] : ['--tags', tags.join(';')]),
    ...Object.entries({ ...mounts, ...nets }).flatMap(([key, value]) => [`--${key}`, value]),
  ];
}

/**
 * Starts the restore and returns its task's UPID. `before`: the tasks that already existed. Throws PveError: `refused`
 * with pct's error message, `not-sent` if the node is unreachable or untrusted, `unknown` if the restore may be
 * running.
 */
export async function restoreByPct(
  context: OperationContext,
  { cluster, node, request, config }: PctRestore,
  api: PveApi,
  before: readonly string[],
): Promise<string> {
  const { runtime, signal } = context;
  const { restoreVia, runWithout = [] } = context.guest.failover;
  const shell = shellOf(context, cluster, `restoreVia: ${restoreVia}`);
  const { vmid } = request;
  const paths = config.mounts.flatMap(({ key, kind, source }) =>
    kind === 'volume' || runWithout.includes(key) ? [] : [source],
  );
  const result = await runtime.shell({
    shell,
    node,
    host: await resolveNodeAddress(api, node, context),
    order: { kind: 'pct', args: pctArguments(request), paths },
    signal,
  });
  if (result.kind === 'not-sent' || result.kind === 'unknown')
    throw new PveError(`pct restore of ${guestLabel(request)} on ${node}: ${result.why}`, {
      outcome: result.kind,
      hint: result.hint,
    });
  if (result.sharesLimits === true)
    context.reporter.report({
      kind: 'note',
      level: 'warn',
      container: context.op.container,
      text: `systemd-run failed on ${node}, so the restore shares the service's limits of memory and tasks`,
      next: advice`to see why, run ${forNode(node, shellStep('systemd-run --scope true', 'none'))} there`,
    });
  const refused = result.kind === 'ended' && result.exitCode !== 0;
  const task = { node, vmid, type: 'vzrestore', before };
  const upid = await findRootTask(context, api, task, refused ? 0 : undefined);
  if (upid !== undefined) return upid;
  if (refused)
    throw new PveError(
      `pct restore of ${guestLabel(request)} on ${node}: ${pctErrorText(result.output, result.exitCode)}`,
      {
        outcome: 'refused',
      },
    );
  throw new PveError(
    `pct restore of ${guestLabel(request)} on ${node} was started, but the node lists no task for it`,
    {
      outcome: 'unknown',
      hint: advice`check the task list of ${node}, and run ${proxwarden('doctor')}`,
    },
  );
}

/** pct's error message, without the usage text that it appends after an invalid call. */
function pctErrorText(output: string, exitCode: number): string {
  const lines = output
    .split('\n')
    .filter((line) => line.trim() !== '' && !line.startsWith('pct restore <vmid>'));
  return foreignText(lines.slice(-5).join(' '), 600) || `exit ${exitCode}`;
}
