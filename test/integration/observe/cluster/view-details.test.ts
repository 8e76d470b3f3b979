/** Tests what is kept of a node when a slow poll reads the cluster again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeView } from '../../../../lib/model/cluster/observation.ts';
import { withLastingFacts } from '../../../../lib/observe/cluster/view-details.ts';

const BARE = { name: 'pve2', memTotal: 8, memUsed: 1, uptimeSeconds: 9, bridges: null, machine: null };

test('a second read keeps the hardware that placement checks, and no old sign of life', () => {
  const hardware = {
    machine: 'x86_64',
    cpus: 4,
    swapBytes: 0,
    snippets: ['local:snippets/user.yaml'],
    mappings: [{ path: '/mapping/pci/gpu', takenBy: [201] }],
  };
  const signs = { online: true, apiAnswers: true, pingAnswers: true, netstat: [101], bootedAt: 1 };
  const earlier = NodeView.parse({ ...BARE, ...hardware, ...signs });
  const fresh = NodeView.parse({ ...BARE, online: false, apiAnswers: false, netstat: null });
  assert.deepEqual(withLastingFacts(fresh, earlier), { ...fresh, ...hardware, version: undefined });
});
