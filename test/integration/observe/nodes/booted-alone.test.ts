import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemRuntime } from '../../../../lib/cli/system-runtime.ts';
import type { ClusterView } from '../../../../lib/model/cluster/observation.ts';
import type { ShellCommand } from '../../../../lib/model/runtime.ts';
import { emptyState } from '../../../../lib/model/state/empty-state.ts';
import { viewOfLoneBootedNode } from '../../../../lib/observe/nodes/booted-alone.ts';
import { World } from '../../../support/decide/world.ts';

const BOOTED = 1_766_000_000;

/** pve1 is off, pve2 refuses connections, and its root shell reports its boot time. */
async function seen(
  bootedAt: number,
  votes = 'nodes',
  forwarded = false,
  starts = 'CT 102 (db)\nVM 201 ()',
): Promise<ClusterView> {
  const { view, inventory } = new World(['pve1', 'pve2']);
  const known = ['pve1', 'pve2'].map((name, index) => {
    const endpoint = `https://127.0.0.1:${8006 + index}`;
    if (!forwarded) return { name, ip: null };
    Object.assign(view.endpoints[index] ?? {}, { endpoint });
    return { name, ip: `127.0.0.1${index + 1}`, endpoint };
  });
  view.endpoints.forEach((endpoint, index) =>
    Object.assign(endpoint, { ok: false, failure: 'network', silent: index === 0 }),
  );
  const state = emptyState();
  state.clusters['home'] = {
    at: 0,
    standalone: false,
    nodes: known,
    quorum: { at: 0, booted: { pve2: BOOTED * 1000 } },
  };
  const { home } = inventory.clusters;
  assert.ok(home !== undefined);
  const said = ({ kind }: ShellCommand): string =>
    kind === 'ask-boot' ? `booted ${bootedAt}\nup 60\nvotes ${votes}` : starts;
  const runtime = {
    ...systemRuntime({}),
    shell: ({ order }: { order: ShellCommand }) =>
      Promise.resolve({ kind: 'ended', exitCode: 0, output: said(order) } as const),
  };
  return viewOfLoneBootedNode({ ...view, via: null }, { cluster: home, runtime }, state);
}

test('reads the boot time and votes of a node that has booted alone over the root shell', async () => {
  const { bootedAlone: alone, problems } = await seen(BOOTED + 3_600, 'two-node');
  assert.deepEqual(alone, {
    node: 'pve2',
    other: 'pve1',
    host: 'pve2',
    bootedAt: (BOOTED + 3_600) * 1000,
    upMs: 60_000,
    votes: 'two-node',
    guests: [
      { type: 'lxc', vmid: 102, name: 'db' },
      { type: 'qemu', vmid: 201, name: '' },
    ],
    starts: ['CT 102 (db)', 'VM 201'],
    otherAnswers: false,
    mayGoOn: false,
  });
  assert.match(
    problems[0] ?? '',
    /^pve2 has booted and has no quorum without pve1, but has the newest configs because pve1 was already offline/,
  );
});

test('a node that has run since the last quorum has not booted, and only its API is down', async () => {
  const { bootedAlone: alone, problems } = await seen(BOOTED + 2);
  assert.deepEqual([alone, problems], [undefined, []]);
});

test('also identifies a node by its last endpoint, and opens the root shell at its own address', async () => {
  const { bootedAlone: alone } = await seen(BOOTED + 3_600, 'nodes', true);
  assert.deepEqual([alone?.node, alone?.host], ['pve2', '127.0.0.12']);
});

test('a node whose list of guests has an unreadable line is not given quorum', async () => {
  const view = await seen(BOOTED + 3_600, 'nodes', false, 'CT 102 (db)\nVM ? (desk)');
  assert.equal(view.bootedAlone, undefined);
});
