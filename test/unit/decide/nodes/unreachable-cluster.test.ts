/**
 * Tests several clusters and stand-alone nodes: what is remembered of unreachable ones, what they block, and the targets
 * for a copy.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { withLastKnownMembers } from '../../../../lib/decide/nodes/unreachable-cluster.ts';
import type { ClusterView } from '../../../../lib/model/cluster/observation.ts';
import type { ProtectedGuest } from '../../../../lib/model/inventory/inventory.ts';
import { textOf } from '../../../../lib/util/advice.ts';
import type { Draft } from '../../../draft.ts';
import { backupOf, guestOf, copyOf, lineOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { World } from '../../../support/decide/world.ts';

const CELLAR = { cluster: 'cellar', node: 'pve9' };
const ELSEWHERE: ProtectedGuest['elsewhere'] = {
  cellar: { vmids: [101, 10_000_101], backupStorage: 'backups', restoreStorage: 'tank', mountStorage: {} },
};

/** Home is a stand-alone node with dns on it, and cellar is another one that may take it. The state has seen both. */
function pair(): World & { readonly cellar: Draft<ClusterView> } {
  const far = new World(['pve9']).view;
  const cellar: Draft<ClusterView> = {
    ...far,
    cluster: 'cellar',
    standalone: true,
    storages: [
      {
        storage: 'tank',
        node: 'pve9',
        active: true,
        shared: false,
        content: ['rootdir'],
        total: null,
        used: null,
      },
      {
        storage: 'backups',
        node: 'pve9',
        active: true,
        shared: true,
        content: ['backup'],
        total: null,
        used: null,
      },
    ],
  };
  const w = new World(['pve1']).has({
    nodes: [CELLAR],
    elsewhere: ELSEWHERE,
    failover: { returnRisk: 'accepted' },
  });
  w.fences['pve1'] = [{ driver: 'manual', validMs: 30 * MINUTE }];
  w.view.standalone = true;
  w.observation.clusters['cellar'] = cellar;
  w.observation.backups.push(
    backupOf({ cluster: 'cellar', storage: 'backups', volid: 'backups:backup/ct101-60min' }),
  );
  w.state.clusters['home'] = { at: NOW - MINUTE, standalone: true, nodes: [{ name: 'pve1', ip: null }] };
  w.state.clusters['cellar'] = { at: NOW - MINUTE, standalone: true, nodes: [{ name: 'pve9', ip: null }] };
  return Object.assign(w, { cellar });
}

/** No node of the cluster responds any more. */
function silent(view: Draft<ClusterView>): Draft<ClusterView> {
  return {
    ...view,
    endpoints: view.endpoints.map((e) => ({
      ...e,
      ok: false,
      silent: true,
      quorate: false,
      node: null,
      online: [],
    })),
    via: null,
    quorate: false,
    nodes: [],
    guests: [],
    storages: [],
    details: [],
    lineages: [],
  };
}

/** Home has failed, and its failures have been counted. */
function dead(w = pair()): typeof w {
  w.answers('dns', 'silent').failed();
  w.observation.backups = w.observation.backups.filter((b) => b.cluster !== 'home');
  Object.assign(w.observation.clusters, { home: withLastKnownMembers(silent(w.view), w.state) });
  return w;
}

function said(w: World): typeof w {
  const home = w.observation.clusters['home'];
  home?.fences.push({ node: 'pve1', driver: 'manual', power: 'off', at: NOW, detail: 'confirmed by me' });
  return w;
}

describe('the last known members of a cluster', () => {
  test('are the nodes and copies last seen in a cluster that does not respond', () => {
    const view = withLastKnownMembers(silent(pair().view), pair().state);
    assert.equal(view.remembered, NOW - MINUTE);
    assert.deepEqual([view.standalone, view.quorate, view.via], [true, false, null]);
    assert.deepEqual(
      view.nodes.map((n) => [n.name, n.online, n.apiAnswers]),
      [['pve1', false, false]],
    );
    assert.deepEqual(
      view.guests.map((g) => [g.node, g.vmid, g.status]),
      [['pve1', 101, 'unknown']],
    );
  });

  test('are not used if the cluster refuses connections, denies access, has no quorum or is unknown to the state', () => {
    const w = pair();
    const patches = [{ silent: false }, { ok: true }, { silent: undefined }];
    for (const patch of patches) {
      const view = {
        ...silent(w.view),
        endpoints: silent(w.view).endpoints.map((e) => ({ ...e, ...patch })),
      };
      assert.equal(withLastKnownMembers(view, w.state).remembered, undefined);
    }
    assert.equal(
      withLastKnownMembers(silent(w.view), { clusters: {}, containers: {} }).remembered,
      undefined,
    );
    assert.equal(withLastKnownMembers(w.view, w.state), w.view);
  });
});

describe('a guest on an unresponsive stand-alone node', () => {
  test('is unhealthy and counted while the canaries respond', () => {
    assert.match(dead().decides().verdict.reason, /stand-alone node pve1 does not respond/);
    assert.equal(dead().decides().verdict.kind, 'unhealthy');
  });

  test('is inconclusive if no canary responds, or if anything on the node responds', () => {
    const rows: [RegExp, (w: World) => void][] = [
      [
        /the ProxWarden host may have a network problem/,
        (w) => w.observation.canaries.forEach((c) => Object.assign(c, { ok: false, answered: false })),
      ],
      [/no canary is configured/, (w) => w.observation.canaries.splice(0)],
      [
        /responds to ping/,
        (w) => Object.assign(w.observation.clusters['home']?.nodes[0] ?? {}, { pingAnswers: true }),
      ],
      [/dns on that node responds/, (w) => w.answers('dns', 'refused')],
    ];
    for (const [why, change] of rows) {
      const w = dead().but(change);
      assert.match(w.decides().verdict.reason, why);
      assert.equal(w.decides().verdict.kind, 'inconclusive', String(why));
    }
  });

  test('is left alone if the state does not know the node', () => {
    const w = pair();
    w.state.clusters = {};
    const decision = dead(w).decides();
    assert.equal(decision.kind, 'wait');
    assert.match(decision.why, /no node with quorum responds in cluster home/);
    const asked = dead(w).decides('dns', { mode: 'by-hand' });
    assert.match(asked.why, /^quorum: no node with quorum responds in cluster home/);
  });

  test('is failed over only after a confirmation, and gets another vmid in the other cluster', () => {
    const before = dead().decides();
    assert.match(before.why, /^proof: .*is not proven to be off.*stand-alone node pve1 does not respond/);
    const { action, why } = said(dead()).decides();
    assert.deepEqual([action?.target, action?.vmid, action?.epoch], [CELLAR, 10_000_101, 1]);
    assert.equal(action?.volid, 'backups:backup/ct101-60min');
    assert.match(why, /restore .* on cellar\/pve9 as CT 10000101/);
  });

  test('is blocked if all vmids for copies are taken', () => {
    const taken = (...vmids: number[]) =>
      said(
        dead().but((w) =>
          w.cellar.guests.push(...vmids.map((vmid) => guestOf('pve9', vmid, { name: 'other' }))),
        ),
      );
    // Their MAC addresses show that they are not copies.
    const read = (w: World, ...vmids: number[]) =>
      w.but((x) =>
        x.observation.clusters['cellar']?.details.push(
          ...vmids.map((vmid) => ({
            ...pair().view.details[0]!,
            node: 'pve9',
            vmid,
            macs: ['02:00:00:00:00:01'],
          })),
        ),
      );
    assert.equal(read(taken(101), 101).decides().action?.vmid, 10_000_101);
    assert.match(
      read(taken(101, 10_000_101), 101, 10_000_101).decides().why,
      /^target: .*all vmids .* are in use/,
    );
    assert.match(taken(101).decides().why, /^lineage: CT 101 on pve9 in cluster cellar may be a newer copy/);
  });

  test('is not restored from a different storage with the same name', () => {
    const w = said(dead()).but((x) => x.observation.backups.forEach((b) => void (b.cluster = 'home')));
    w.observation.backups.forEach((b) =>
      Object.assign(b, { storage: 'nas', volid: 'nas:backup/ct101-60min' }),
    );
    assert.match(w.decides().why, /^target: .*its storage backups does not list backup\/ct101-60min/);
  });
});

describe('a cluster that could hold a later copy', () => {
  const living = () => pair().answers('dns', 'refused').failed().record('dns', { restartedAt: 1 });
  const hide = (w: ReturnType<typeof pair>) => {
    Object.assign(w.observation.clusters, { cellar: withLastKnownMembers(silent(w.cellar), w.state) });
    return w;
  };

  test('blocks every start while it is unreachable, and the gate names a fix', () => {
    const w = living().entry('dns', { nodes: [CELLAR, { cluster: 'home', node: 'pve1' }] });
    const gate = hide(w)
      .decides()
      .gates.find((g) => g.gate === 'clusters');
    assert.equal(gate?.ok, false);
    assert.match(gate?.evidence ?? '', /cellar is unreachable and may contain a newer copy of dns/);
    assert.match(textOf(gate?.flip ?? ''), /fence confirm cellar\/pve9`$/);
  });

  test('blocks nothing if it is read as off, or if the inventory accepts the risk', () => {
    const off = hide(living());
    off.observation.clusters['cellar']?.fences.push({
      node: 'pve9',
      driver: 'http',
      power: 'off',
      at: NOW,
      detail: '',
    });
    const accepted = hide(living().entry('dns', { failover: { unseenRisk: 'accepted' } }));
    for (const w of [off, accepted])
      assert.equal(w.decides().gates.find((g) => g.gate === 'clusters')?.ok, true);
  });
});

test('a lost site is never failed over automatically, and manually only with a proof for each node', () => {
  const w = pair();
  w.view.standalone = false;
  const nodes = ['pve1', 'pve2'].map((name) => ({ name, ip: null }));
  w.state.clusters['home'] = { at: NOW - MINUTE, standalone: false, nodes };
  dead(w);
  assert.equal(w.decides().kind, 'wait');
  assert.match(w.decides().why, /no node with quorum responds in cluster home/);
  const byHand = () => w.decides('dns', { mode: 'by-hand' });
  const word = (node: string) =>
    w.observation.clusters['home']?.fences.push({
      node,
      driver: 'manual',
      power: 'off',
      at: NOW,
      detail: 'me',
    });
  assert.match(byHand().why, /^clusters: home is unreachable/);
  word('pve1');
  assert.match(byHand().why, /^clusters: home is unreachable/);
  assert.match(
    textOf(byHand().gates.find((g) => g.gate === 'clusters')?.flip ?? ''),
    /fence confirm home\/pve1` and `proxwarden fence confirm home\/pve2`/,
  );
  word('pve2');
  assert.deepEqual(byHand().action?.target, CELLAR);
  w.entry('dns', { failover: { returnRisk: 'refused' } });
  assert.match(byHand().why, /^return: .*cluster home is unreachable/);
});

describe('copies in several clusters', () => {
  test('the copy with the highest epoch in any cluster is current, whatever its name', () => {
    const w = pair();
    const line = lineOf({ cluster: 'cellar', node: 'pve9', vmid: 101, supersedes: 'home/pve1/101@0' });
    w.cellar.guests.push(guestOf('pve9', 101));
    w.cellar.lineages.push({ node: 'pve9', vmid: 101, line });
    const { current, superseded, problems } = copiesOf(
      w.container(),
      w.observation,
      w.state.containers['dns'],
    );
    assert.deepEqual([current?.cluster, current?.epoch], ['cellar', 1]);
    assert.deepEqual(
      superseded.map((i) => [i.cluster, i.epoch]),
      [['home', 0]],
    );
    assert.deepEqual(problems, []);
  });

  test('two copies of one epoch on nodes of the same name are reported and distinguished', () => {
    const w = pair();
    for (const [view, node] of [
      [w.view, 'pve1'],
      [w.cellar, 'pve1'],
    ] as const) {
      const { cluster } = view;
      const vmid = cluster === 'home' ? 1_000_101 : 101;
      view.guests.push(guestOf(node, vmid));
      view.lineages.push({ node, vmid, line: lineOf({ cluster, node, vmid, supersedes: 'pve1/101@0' }) });
    }
    const { problems } = copiesOf(w.container(), w.observation, w.state.containers['dns']);
    assert.match(
      problems.join(),
      /two copies of dns are both generation 1 \(CT 1000101 on pve1 and CT 101 on cellar\/pve1\)/,
    );
  });

  test('the state remembers a copy in a cluster that no longer responds', () => {
    const w = pair();
    const copy = copyOf({ cluster: 'cellar', node: 'pve9', vmid: 101, epoch: 1, phase: 'live' });
    w.record('dns', { current: copy });
    Object.assign(w.observation.clusters, { cellar: withLastKnownMembers(silent(w.cellar), w.state) });
    const { current } = copiesOf(w.container(), w.observation, w.state.containers['dns']);
    assert.deepEqual(current, copy);
  });
});
