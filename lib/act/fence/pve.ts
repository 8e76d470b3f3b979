/**
 * Lets a node's own API shut it down in order, while it answers. Only people use this, since rule 5 powers no node off that
 * answers. Its "off" is no proof either: a silent API says nothing about the machine behind it.
 */
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { PveApi } from '../../pve/api.ts';
import type { PowerSwitch } from '../../fence/switch.ts';

/** `api` must use a quorate endpoint. */
export function createPveFence(api: PveApi, node: string): PowerSwitch {
  return {
    name: 'pve',
    async status(signal) {
      try {
        return (await api.nodeAnswers(node, { signal }))
          ? { power: 'on', detail: 'its API answers' }
          : { power: 'unknown', detail: 'its API is silent, which proves nothing' };
      } catch (error) {
        rethrowUnlessRequestFailed(error, signal);
        return { power: 'unknown', detail: messageOf(error) };
      }
    },
    off: (signal) => api.powerNode(node, 'shutdown', { signal }),
    on: null,
  };
}
