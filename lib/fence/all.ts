/** Drives a node with several power supplies, each on a separate switch. The node is off only when all of them are. */

import { FailedError, messageOf } from '../util/errors.ts';
import type { PowerRead, PowerSwitch } from './switch.ts';

/**
 * Queries and switches all parts concurrently. The result is on if any part is on, else unknown if any does not
 * respond.
 */
export function createAllFence(parts: readonly PowerSwitch[]): PowerSwitch {
  const labeled = parts.map((part, index) => ({ ...part, label: `${index + 1}. ${part.name}` }));

  /** Sends the command to every part, even if others fail. */
  async function runOnAll(signal: AbortSignal | undefined, command: (part: PowerSwitch) => Promise<void>) {
    const results = await Promise.allSettled(labeled.map(command));
    signal?.throwIfAborted();
    const failures = results.flatMap((result, index) =>
      result.status === 'rejected' ? [`${labeled[index]?.label ?? ''}: ${messageOf(result.reason)}`] : [],
    );
    if (failures.length > 0) throw new FailedError(failures.join('; '));
  }

  return {
    name: 'all',
    statusTimeoutMs: Math.max(...parts.map(({ statusTimeoutMs = 0 }) => statusTimeoutMs)),
    speedUp: parts.find(({ speedUp }) => speedUp !== undefined)?.speedUp,
    async status(signal) {
      const reads = await Promise.all(
        labeled.map(async ({ label, status }) => ({ label, ...(await status(signal)) })),
      );
      const describe = (powerRead: PowerRead & { label: string }): string =>
        `${powerRead.label} ${powerRead.power} (${powerRead.detail})`;
      const powers = reads.map((read) => read.power);
      const power = powers.includes('on')
        ? 'on'
        : powers.every((candidate) => candidate === 'off')
          ? 'off'
          : 'unknown';
      return { power, detail: reads.map(describe).join(', ') };
    },
    off: (signal) => runOnAll(signal, (part) => part.off(signal)),
    on: parts.every((part) => part.on !== null)
      ? (signal) => runOnAll(signal, async (part) => part.on?.(signal))
      : null,
  };
}
