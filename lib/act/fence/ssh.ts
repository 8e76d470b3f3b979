/**
 * Lets an operator power off a running node through its root shell when its API is down. A reachable node is on, but an
 * unreachable one may be on or off, so this driver never provides proof.
 */

import type { PowerSwitch } from '../../fence/switch.ts';
import type { ShellConfig } from '../../model/inventory/inventory.ts';
import type { Runtime, ShellCommand, ShellResult } from '../../model/runtime.ts';
import type { PveApi } from '../../pve/api.ts';
import { FailedError, messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { resolveNodeAddress } from '../operation/shell.ts';

interface SshFenceOptions {
  readonly api: PveApi;
  readonly shell: ShellConfig;
  readonly node: string;
}

export function createSshFence(
  { api, shell, node }: SshFenceOptions,
  runtime: Pick<Runtime, 'shell' | 'clock'>,
): PowerSwitch {
  async function runCommand(order: ShellCommand, signal: AbortSignal | undefined): Promise<ShellResult> {
    try {
      const host = await resolveNodeAddress(api, node, { runtime, signal });
      return await runtime.shell({ shell, node, host, order, signal });
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      return { kind: 'not-sent', why: messageOf(error) };
    }
  }

  return {
    name: 'ssh',
    async status(signal) {
      const result = await runCommand({ kind: 'greet' }, signal);
      if (result.kind === 'ended' || result.kind === 'begun')
        return { power: 'on', detail: 'the root shell responds' };
      return { power: 'unknown', detail: `${result.why}, which does not prove power off` };
    },
    async off(signal) {
      const result = await runCommand({ kind: 'power-off' }, signal);
      if (result.kind === 'ended' && result.exitCode === 0) return;
      const why = result.kind === 'ended' ? result.output : result.kind === 'begun' ? '' : result.why;
      throw new FailedError(`cannot power off ${node} over SSH: ${why}`, {
        hint: 'hint' in result ? result.hint : undefined,
      });
    },
    on: null,
  };
}
