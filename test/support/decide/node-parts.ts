/** Nodes with harmless defaults, their storages and a plug, for the tests of decisions. */

import type { ClusterView, NodeView } from '../../../lib/model/cluster/observation.ts';
import type { FenceConfig } from '../../../lib/model/inventory/fence.ts';
import type { Draft } from '../../draft.ts';
import { GIB } from './parts.ts';

export function nodeOf(name: string, patch: Partial<Draft<NodeView>> = {}): Draft<NodeView> {
  return {
    name,
    online: true,
    apiAnswers: true,
    ip: `10.0.0.1${name.slice(-1)}`,
    pingAnswers: null,
    memTotal: 16 * GIB,
    memUsed: 4 * GIB,
    uptimeSeconds: 86_400,
    netstat: [],
    bridges: null,
    machine: null,
    ...patch,
  };
}

/** The node's own disk, and the NAS that all nodes share. */
export function storagesOf(node: string): Draft<ClusterView>['storages'] {
  const any = { node, active: true, used: 0, type: 'dir' };
  return [
    { ...any, storage: 'local', shared: false, content: ['rootdir'], total: 100 * GIB },
    { ...any, storage: 'nas', shared: true, content: ['backup'], total: 1000 * GIB },
  ];
}

/** A smart plug. */
export const HTTP_FENCE: FenceConfig = {
  driver: 'http',
  off: { url: 'http://10.0.0.9/off', method: 'POST' },
  status: { url: 'http://10.0.0.9/status', method: 'GET', field: 'power', off: 'off' },
  timeoutMs: 1000,
};
