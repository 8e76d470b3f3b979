/** Tests the file that `init` writes: names, storages, and above all that any cluster leads to a file that loads without a problem. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { withMovedGuests } from '../../../lib/features/setup/decide/moved-guests.ts';
import { buildDraft, clusterNameOf, RUNS_CHECK } from '../../../lib/features/setup/inventory/draft/build.ts';
import type {
  Draft,
  SurveyedCluster,
  SurveyedGuest,
} from '../../../lib/features/setup/inventory/draft/draft.ts';
import { chooseGuestNames, explicitVmidPools } from '../../../lib/features/setup/inventory/draft/names.ts';
import { chooseStorage } from '../../../lib/features/setup/inventory/draft/storages.ts';
import { draftText } from '../../../lib/features/setup/inventory/draft/text.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { RETIRED_TAG, PROXWARDEN_TAG, type Lineage } from '../../../lib/model/copies/lineage.ts';
import type { Inventory } from '../../../lib/model/inventory/inventory.ts';
import { fc } from '../../seeded.ts';
import { word, worlds } from './draft-worlds.ts';

const dir = mkdtempSync(join(tmpdir(), 'proxwarden-draft-'));
after(() => rmSync(dir, { recursive: true, force: true }));

const GUEST: SurveyedGuest = {
  vmid: 101,
  node: 'pve1',
  hostname: 'dns',
  running: true,
  tags: [],
  template: false,
  lock: null,
  managedByHa: false,
  problem: null,
  onboot: true,
  addresses: ['10.0.0.53'],
  dynamic: false,
  gateways: [],
  checks: [{ check: { tcp: '10.0.0.53:53' } }],
};

const SURVEYED: SurveyedCluster = {
  cluster: 'home',
  nodes: ['pve1', 'pve2'].map((name, index) => ({ name, ip: `10.0.0.1${index}`, online: true })),
  storages: [],
  guests: [GUEST],
  vmids: [101],
  canaries: [],
  problems: [],
};

const PIN = (digit: string): string => Array.from({ length: 32 }, () => digit.repeat(2)).join(':');

function draftOf(surveyed: SurveyedCluster, taken: readonly string[] = []): Draft {
  const pins = [PIN('0'), PIN('A')];
  return buildDraft(surveyed, {
    cluster: clusterNameOf(surveyed),
    date: '2026-11-23',
    endpoints: [
      { url: 'https://10.0.0.11:8006', note: 'pve1\nx: y', left: false },
      { url: 'https://10.0.0.12:8006', note: 'pve2 # no', left: true },
    ],
    token: 'env:PROXWARDEN_HOME_TOKEN',
    tls: { kind: 'fingerprint', sha256: pins },
    pinned: new Map(pins.map((pin) => [pin, 'pve1'])),
    backupStorage: chooseStorage(surveyed, 'backup', undefined),
    restoreStorage: chooseStorage(surveyed, 'rootdir', undefined),
    taken,
  });
}

function textOf(surveyed: SurveyedCluster, taken: readonly string[] = []): string {
  return draftText(draftOf(surveyed, taken));
}

function load(text: string): Inventory {
  writeFileSync(join(dir, 'home.yaml'), text);
  return loadInventory(dir, { env: {} });
}

test('any cluster produces a valid file that includes each guest or lists it as omitted', () => {
  fc.assert(
    fc.property(worlds, fc.array(word, { maxLength: 2 }), (world, taken) => {
      const text = textOf(world, taken);
      // oxlint-disable-next-line no-control-regex
      assert.doesNotMatch(
        text,
        /[^\n\u0020-\u007E\u00A0-\uFFFF]|\u202E|\u2028/,
        'the file contains a terminal control character',
      );
      const inventory = load(text);
      const guests = Object.values(inventory.guests);
      const vmids = guests.map((guest) => guest.vmid).toSorted((a, b) => a - b);
      const left = [...text.matchAll(/^# {3}(\d{3,9}) /gm)].map(([, digits]) => Number(digits));
      assert.deepEqual(
        [...vmids, ...left].toSorted((a, b) => a - b),
        world.guests.map((guest) => guest.vmid).toSorted((a, b) => a - b),
      );
      for (const guest of guests) {
        assert.equal(guest.failover.auto, false);
        assert.ok(!taken.includes(guest.name), guest.name);
      }
      assert.equal(textOf(world, taken), text, 'the same cluster must produce the same file');
    }),
    { numRuns: 100 },
  );
});

test('a name is the first label of the hostname, extended by more labels or the vmid if it is taken', () => {
  const guests = [
    { vmid: 101, hostname: 'DNS.example.org' },
    { vmid: 102, hostname: 'dns.example.net' },
    { vmid: 103, hostname: 'dns' },
    { vmid: 104, hostname: 'Büro_PC ' },
    { vmid: 105, hostname: '…' },
    { vmid: 106, hostname: 'constructor' },
    { vmid: 107, hostname: 'web' },
  ];
  assert.deepEqual(
    [...chooseGuestNames(guests, ['web']).values()],
    ['dns', 'dns-example-net', 'dns-103', 'buro-pc', 'ct-105', 'constructor-106', 'web-107'],
  );
});

test('vmids for copies are written only where the derived ones are taken', () => {
  assert.deepEqual([...explicitVmidPools([101, 102], [101, 102])], []);
  const pools = explicitVmidPools([101, 102, 3_000_102, 990_000_000], [2_000_101]);
  assert.deepEqual([...pools.keys()], [101, 102, 3_000_102, 990_000_000]);
  const all = [...pools.values()].flat();
  assert.equal(new Set(all).size, 36);
  assert.ok(!all.includes(990_000_000));
});

test('chooses a shared storage for backups and one on all nodes for disks, and flags doubtful choices', () => {
  const on = (storage: string, node: string, content: string[], shared = false, total = 100) => ({
    storage,
    node,
    active: true,
    shared,
    content,
    total,
    used: 0,
  });
  const world = {
    ...SURVEYED,
    storages: [
      on('local', 'pve1', ['backup'], false, 9999),
      on('local', 'pve2', ['backup'], false, 9999),
      on('nas', 'pve1', ['backup'], true),
      on('fast', 'pve1', ['rootdir'], false, 9999),
      on('lvm', 'pve1', ['rootdir']),
      on('lvm', 'pve2', ['rootdir']),
    ],
  };
  assert.deepEqual(chooseStorage(world, 'backup', undefined), {
    storage: 'nas',
    review: 'pve2 has no storage of this name',
  });
  assert.match(
    chooseStorage(world, 'backup', 'local').review ?? '',
    /^this storage is not shared, so the backups of/,
  );
  assert.deepEqual(chooseStorage(world, 'rootdir', undefined), { storage: 'lvm', review: null });
  assert.match(chooseStorage(world, 'rootdir', 'tank').review ?? '', /cannot see a storage of this name/);
  assert.deepEqual(chooseStorage(SURVEYED, 'backup', undefined).storage, 'CHANGE-ME');
});

test('guests of a stand-alone node get mode observe; stopped guests and those without an address get mode off', () => {
  const alone = load(textOf({ ...SURVEYED, cluster: null, nodes: SURVEYED.nodes.slice(0, 1) }));
  assert.equal(alone.guests['dns']?.mode, 'observe');
  assert.deepEqual(Object.keys(alone.clusters), ['pve1']);
  const off = load(
    textOf({
      ...SURVEYED,
      guests: [
        { ...GUEST, running: false, checks: [] },
        { ...GUEST, vmid: 102, hostname: 'lost', addresses: [], checks: [] },
      ],
    }),
  );
  assert.deepEqual(
    Object.values(off.guests).map((guest) => guest.mode),
    ['off', 'off'],
  );
});

test('a moved guest is written with its original vmid and the checks of its current copy', () => {
  const lineage = (epoch: number, node: string, vmid: number, supersedes: string): Lineage => {
    const rest = { container: 'dns', cluster: 'home', operation: 'op', source: 'nas:x', at: 0 };
    return { ...rest, phase: 'live', node, vmid, epoch, supersedes };
  };
  const retired = { ...GUEST, running: false, checks: [], tags: [RETIRED_TAG] };
  const copy = (one: Lineage, running = true): SurveyedGuest => {
    const { node, vmid } = one;
    return { ...GUEST, node, vmid, running, tags: [PROXWARDEN_TAG], lineage: one };
  };
  const first = copy(lineage(1, 'pve2', 1_000_101, 'pve1/101@0'), false);
  const second = copy(lineage(2, 'pve3', 2_000_101, 'pve2/1000101@1'));
  const home = copy(lineage(3, 'pve1', 101, 'pve3/2000101@2'));
  for (const [name, guests] of Object.entries({
    moved: [retired, { ...first, running: true }],
    'moved twice': [retired, first, second],
    'moved twice, its original gone': [first, second],
    'back home': [first, second, home],
  })) {
    const nodes = ['pve1', 'pve2', 'pve3'].map((node) => ({ name: node, ip: null, online: true }));
    const draft = draftOf({ ...SURVEYED, nodes, guests: withMovedGuests(guests) });
    const written = draft.containers.map(({ vmid, mode, checks }) => [vmid, mode, checks.length]);
    assert.deepEqual(written, [[101, null, 1]], name);
    assert.equal(draft.containers[0]?.name, 'dns', name);
  }
  // The copy was not started yet, so the original wins.
  const waiting = copy({ ...lineage(1, 'pve2', 1_000_101, 'pve1/101@0'), phase: 'restored' });
  assert.deepEqual(withMovedGuests([GUEST, waiting]), [GUEST, waiting]);
});

test('writes the expected file for a small cluster', () => {
  const text = textOf({
    ...SURVEYED,
    lacksThirdVote: true,
    guests: [GUEST, { ...GUEST, vmid: 105, hostname: 'tpl', template: true }],
    canaries: [{ canary: 'ping:10.0.0.1', note: 'gateway of the guests', silent: null }],
  });
  assert.match(
    text,
    /^# yaml-language-server: \$schema=\.\/schema\.json\n#\n# The Proxmox VE cluster home, /,
  );
  assert.ok(
    text.includes(
      '    - https://10.0.0.11:8006 # pve1 x: y\n    # - https://10.0.0.12:8006 # REVIEW: pve2 # no\n',
    ),
  );
  assert.ok(text.includes('canaries:\n  - ping:10.0.0.1 # gateway of the guests\n'));
  assert.ok(
    text.includes(`guests:
  # dns on pve1, 10.0.0.53
  dns:
    vmid: 101
    nodes: [ pve2, pve1 ]
    checks:
      - tcp: 10.0.0.53:53

# Left out of this file:
#   105 tpl: it is a template
`),
  );
  assert.match(text, /REVIEW: if one of two nodes fails, the other loses quorum/);
  assert.doesNotMatch(text, / \n|\n\n\n|[^\n]$/);
});

test('the priority follows the boot order, and guests without one come last', () => {
  const guests = [0, 2, 99, 100, undefined].map((bootOrder, index) => ({
    ...GUEST,
    vmid: 101 + index,
    hostname: `ct${index}`,
    bootOrder,
  }));
  const text = textOf({ ...SURVEYED, guests, vmids: guests.map(({ vmid }) => vmid) });
  assert.deepEqual(
    text
      .split(/^ {4}vmid: /m)
      .slice(1)
      .map((entry) => /^ {4}priority: (\d+)/m.exec(entry)?.[1]),
    ['1', '2', '99', undefined, undefined],
  );
});

test('nodes are sorted, in whatever order the cluster lists them', () => {
  const nodes = ['pve10', 'pve2', 'pve1'].map((name) => ({ name, ip: null, online: true }));
  assert.deepEqual(draftOf({ ...SURVEYED, nodes }).nodes, ['pve1', 'pve2', 'pve10']);
});

test('guests with the same check share no YAML alias', () => {
  const guests = [101, 102].map((vmid) => ({ ...GUEST, vmid, hostname: `vm${vmid}`, checks: [RUNS_CHECK] }));
  assert.equal(textOf({ ...SURVEYED, guests, vmids: [101, 102] }).match(/^ +- runs: true/gm)?.length, 2);
});
