import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_VIEW } from '../../../lib/model/cluster/empty-view.ts';
import type { ClusterView, NodeView, Observation } from '../../../lib/model/cluster/observation.ts';
import { withUnverified } from '../../../lib/tell/notify/conditions/unverified.ts';
import { reconcileAlerts } from '../../../lib/tell/notify/ledger/reconcile-alerts.ts';
import { DAY_MS } from '../../../lib/util/units.ts';

const NODE: NodeView = {
  name: 'pve1',
  online: true,
  apiAnswers: true,
  memTotal: null,
  memUsed: null,
  uptimeSeconds: null,
  netstat: [],
  bridges: null,
  machine: null,
};
const POOL = { storage: 'thin', node: 'pve1', active: true, shared: false, content: [], total: 9, used: 1 };
const SPACE = 'space home/thin on pve1';

/** The states in the notices of a poll at `now`, which no longer finds an alert that was sent at 0. */
function sent(key: string, change: Partial<ClusterView>, now: number): string[] {
  const home: ClusterView = {
    ...EMPTY_VIEW,
    cluster: 'home',
    at: now,
    endpoints: [],
    standalone: false,
    problems: [],
    via: 'pve1',
    quorate: true,
    nodes: [NODE],
    storages: [POOL],
    ...change,
  };
  const observation: Observation = {
    version: 2,
    at: now,
    inventory: '',
    canaries: [],
    probes: {},
    clusters: { home },
    backups: [],
  };
  const needs = { [key]: { since: 0, toldAt: 0, container: null, title: 'a problem', text: '' } };
  const alerts = withUnverified([], { state: { needs, containers: {} }, observation });
  const present = { now, repeatMs: null, unsettled: new Set<string>(), up: new Set(['home/pve1']) };
  return reconcileAlerts(needs, alerts, present).notices.flatMap(({ claims = [] }) =>
    claims.map(({ state }) => state),
  );
}

const HIDDEN: readonly (readonly [key: string, cause: string, Partial<ClusterView>])[] = [
  [SPACE, 'its node is offline', { nodes: [{ ...NODE, online: false }] }],
  [SPACE, 'it is inactive', { storages: [{ ...POOL, active: false }] }],
  [SPACE, 'it has no size', { storages: [{ ...POOL, total: null }] }],
  ['maintenance mode home/pve1', 'HA is unreadable', { haProblem: 'timeout' }],
  ...[SPACE, 'maintenance mode home/pve1', 'unarmed home/pve1', 'reset home/pve1', 'service pve1'].map(
    (key) => [key, 'the cluster does not respond', EMPTY_VIEW] as const,
  ),
];

for (const [key, cause, change] of HIDDEN)
  test(`"${key}" is unknown while ${cause}`, () => {
    assert.deepEqual(sent(key, change, 1), []);
    assert.deepEqual(sent(key, change, DAY_MS), ['unknown']);
    assert.deepEqual(sent(key, {}, 1), ['resolved']);
  });

test('the alert of a storage that was removed ends', () => {
  assert.deepEqual(sent(SPACE, { storages: [] }, 1), ['resolved']);
});
