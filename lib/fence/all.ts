/** Drives a node with several power supplies, each behind a switch of its own: the node is off only when every one of them is. */
import { FailedError, messageOf } from '../util/errors.ts';
import type { PowerRead, PowerSwitch } from './switch.ts';

/** Asks and orders all parts at the same time. If one is on, the result is on; if one is silent, it is unknown. */
export function createAllFence(parts: readonly PowerSwitch[]): PowerSwitch {
  const labeled = parts.map((part, index) => ({ ...part, label: `${index + 1}. ${part.name}` }));

  /** Gives every part the order, whatever the others say. */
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
