/**
 * Shuts a responding node down cleanly through its own API. Only operators use this driver, because the invariant
 * "limited damage" forbids automatically fencing a node that responds. It never proves "off": the machine behind an
 * unresponsive API may still be running.
 */

import type { PowerSwitch } from '../../fence/switch.ts';
import type { PveApi } from '../../pve/api.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';

/** `api` must use a quorate endpoint. */
export function createPveFence(api: PveApi, node: string): PowerSwitch {
  return {
    name: 'pve',
    async status(signal) {
      try {
        return (await api.nodeAnswers(node, { signal }))
          ? { power: 'on', detail: 'the node API responds' }
          : { power: 'unknown', detail: 'the node API does not respond, which does not prove power off' };
      } catch (error) {
        rethrowUnlessRequestFailed(error, signal);
        return { power: 'unknown', detail: messageOf(error) };
      }
    },
    off: (signal) => api.powerNode(node, 'shutdown', { signal }),
    on: null,
  };
}
