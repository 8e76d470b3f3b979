/** `pct restore` as root on a lab node. It runs the same checks and the same worker as the API does for root@pam. */

import { ROOT } from '../../api/access/auth.ts';
import { ApiError } from '../../api/http.ts';
import { verify } from '../../api/params.ts';
import { schemaOf } from '../../release.ts';
import type { World } from '../../world.ts';
import { checkCreate } from './create.ts';
import { runRestore } from './restore.ts';

/** The exit code and the output of a `pct`. */
export interface PctEnd {
  readonly exitCode: number;
  readonly output: string;
}

/** Perl's `exit(-1)`. */
const FAILED = 255;

/**
 * Runs the command to completion. It may be rejected before a task exists. Unmeasured: the messages are those of the
 * API.
 */
export async function pct(world: World, node: string, args: readonly string[]): Promise<PctEnd> {
  try {
    const params = verify('POST /nodes/{node}/lxc', parsed(node, args), schemaOf(world, node));
    const request = checkCreate(world, ROOT, node, params);
    const task = world.tasks.spawn(node, 'vzrestore', String(request.vmid), ROOT.id, (worker) =>
      runRestore(world, worker, ROOT, request),
    );
    await task.ended;
    const good = /^(OK|WARNINGS: \d+)$/.test(task.exitstatus ?? '');
    const output = task.log.filter((line) => !line.startsWith('TASK ')).join('\n');
    return good
      ? { exitCode: 0, output }
      : { exitCode: FAILED, output: `${output}\n${task.exitstatus ?? ''}` };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const errors = Object.entries(error.errors ?? {}).map(([name, text]) => `\n${name}: ${text}`);
    const status = error.status === 500 ? '' : `${error.status} `;
    return { exitCode: FAILED, output: `${status}${error.message}${errors.join('')}` };
  }
}

/** Converts `restore 101 nas:backup/… --storage local --onboot 0 …` to the parameters of the API call. */
function parsed(node: string, [command, vmid, archive, ...options]: readonly string[]): Map<string, string> {
  if (command !== 'restore') throw new ApiError(400, `the lab's pct knows restore, not '${command ?? ''}'`);
  if (vmid === undefined || archive === undefined) throw new ApiError(400, 'not enough arguments');
  const params = new Map([
    ['node', node],
    ['vmid', vmid],
    ['ostemplate', archive],
    ['restore', '1'],
  ]);
  for (let index = 0; index < options.length; index += 2) {
    const name = options[index] ?? '';
    const value = options[index + 1];
    if (!name.startsWith('--') || value === undefined)
      throw new ApiError(400, `unable to parse option '${name}'`);
    params.set(name.slice(2), value);
  }
  return params;
}
