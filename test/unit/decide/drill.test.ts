import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { restoreTarget, UNKNOWN_PRIVILEGES } from '../../../lib/decide/placement/guest-issues.ts';
import { dueForDrill, type DrillDueInput } from '../../../lib/features/drill/decide/due.ts';
import { toIsolatedCheck } from '../../../lib/features/drill/decide/isolated-checks.ts';
import { testCopyOf } from '../../../lib/features/drill/decide/test-copy.ts';
import { check } from '../../../lib/inventory/schema/checks.ts';
import { firstConnectedNet, withLinksDown } from '../../../lib/model/cluster/nets.ts';
import { drillResultText } from '../../../lib/model/copies/drill-text.ts';
import type { DrillHistory } from '../../../lib/model/copies/drill.ts';
import {
  DRILL_TAG,
  drillDescription,
  drillVmid,
  isDrillOf,
  isDrillVmid,
  readDrillNotes,
  testCopyText,
} from '../../../lib/model/copies/drill.ts';
import { parseLineage } from '../../../lib/model/copies/lineage.ts';
import { derivedIndex } from '../../../lib/model/inventory/vmid-pool.ts';
import { configOf, GIB, HOUR, NOW, TESTED } from '../../support/decide/parts.ts';
import { world } from '../../support/decide/world.ts';

const guest = world().container();

function whyNot(given: Parameters<typeof configOf>[0], rights = UNKNOWN_PRIVILEGES): string {
  return testCopyOf(guest, configOf(given), rights)
    .bars.map(({ what }) => what)
    .join('; ');
}

test('a test copy gets a vmid that no copy of any guest uses', () => {
  assert.equal(drillVmid(101, [101, 1_000_101]), 999_000_101);
  assert.equal(drillVmid(101, [999_000_101]), 999_000_102);
  assert.equal(drillVmid(1_000_101, []), 999_000_101);
  assert.equal(drillVmid(999_999, [999_999_999]), 999_000_000);
  for (const vmid of [999_000_000, 999_000_101, 999_999_999]) {
    assert.ok(isDrillVmid(vmid));
    assert.equal(derivedIndex(vmid), null);
  }
  assert.ok(!isDrillVmid(998_000_101));
});

test('a test copy’s notes identify its operation, and are not a lineage line', () => {
  const notes = drillDescription('a test copy of web', 'op-20261122T201647-a1b2c3', 'nas:backup/x.tar.zst');
  assert.equal(parseLineage(notes), null);
  assert.ok(isDrillOf(`${notes}\n`, 'op-20261122T201647-a1b2c3'));
  assert.ok(!isDrillOf(notes, 'op-20261122T201647-a1b2c4'));
  assert.ok(!isDrillOf('', 'op-20261122T201647-a1b2c3'));
});

test('a test copy’s notes name the tested guest and the planned end', () => {
  const id = 'op-20261122T201647-a1b2c3';
  const begun = Date.UTC(2026, 10, 22, 20, 16, 47);
  const notes = (until: number | null): string => drillDescription(testCopyText('web', until), id, 'nas:x');
  assert.deepEqual(readDrillNotes(`${notes(null)}\n`), {
    container: 'web',
    operation: id,
    plannedUntil: begun,
  });
  assert.equal(readDrillNotes(notes(begun + HOUR))?.plannedUntil, begun + HOUR);
  assert.equal(readDrillNotes(drillDescription('made to rehearse the death of pve1', id, 'nas:x')), null);
  assert.equal(readDrillNotes(notes(null).replace(id, 'op-1')), null);
});

test('a test copy’s memory does not keep a failover off its node', () => {
  const held = (tags: readonly string[]): number => {
    const w = world().runs('pve2', 999_000_102, { memUsed: 2 * GIB, tags: [...tags] });
    w.node('pve2').memUsed = 8 * GIB;
    return restoreTarget(w.view, 'pve2').memory.held / GIB;
  };
  assert.equal(held([]) - held([DRILL_TAG]), 2);
});

test('disconnects every network card, regardless of its previous setting', () => {
  const nets = withLinksDown({
    net0: 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:01:01,ip=10.0.0.101/24,type=veth',
    net1: 'name=eth1,bridge=vmbr1,link_down=0',
  });
  assert.deepEqual(nets, {
    net0: 'name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:01:01,ip=10.0.0.101/24,type=veth,link_down=1',
    net1: 'name=eth1,bridge=vmbr1,link_down=1',
  });
  assert.equal(firstConnectedNet(nets), null);
  assert.equal(firstConnectedNet({ ...nets, net2: 'name=eth2,bridge=vmbr0,link_down=0' }), 'net2');
});

test('refuses to test a guest that would run code on the node or access its hardware', () => {
  assert.equal(whyNot({}), '');
  assert.match(
    whyNot({ hookscript: 'local:snippets/a.sh' }),
    /hookscript local:snippets\/a\.sh would also run as root/,
  );
  const vm = { args: '-cpu host', machine: null, cpu: null, media: [], agent: false, hibernated: false };
  assert.match(whyNot({ vm }), /its args -cpu host would also run as root/);
  assert.equal(whyNot({ vm: { ...vm, args: null } }), '');
  assert.match(whyNot({ devices: [{ key: 'dev0', path: '/dev/ttyUSB0' }] }), /dev0 .*\/dev\/ttyUSB0/);
  assert.match(whyNot({ devices: [{ key: 'dev0', path: '/dev/sdb' }] }), /\/dev\/sdb/);
  // These devices belong to a VPN or a media server.
  const shared = ['/dev/net/tun', '/dev/dri/renderD128', '/dev/fuse', '/dev/nvidia0', '/dev/nvidia-uvm'];
  assert.equal(whyNot({ devices: shared.map((path, n) => ({ key: `dev${n}`, path })) }), '');
  // The copy of a VM starts without USB devices, whether they are mapped or not.
  const sticks = ['host=10c4:ea60', 'mapping=zigbee'].map((path, n) => ({ key: `usb${n}`, path }));
  assert.equal(whyNot({ vm: { ...vm, args: null }, devices: sticks }), '');
  assert.match(whyNot({ privileged: true }, { maySysModify: false, mayNameDisks: null }), /Sys\.Modify/);
});

test('omits bind mounts of the node’s directories, and reports them', () => {
  const mount = { path: '/data', bytes: null, backup: false, options: {} };
  const {
    bars,
    without,
    guest: tested,
  } = testCopyOf(
    guest,
    configOf({
      mounts: [{ ...mount, key: 'mp0', kind: 'bind', source: '/srv/data' }],
      raw: [{ key: 'lxc.mount.entry', value: '/srv/x srv none bind 0 0' }],
    }),
    UNKNOWN_PRIVILEGES,
  );
  assert.deepEqual(bars, []);
  assert.deepEqual(without, ['mp0 (/data)', 'the raw LXC settings lxc.mount.entry']);
  assert.equal(tested.failover.restoreVia, 'api');
});

test('a result claims no more than was observed', () => {
  const said = (more: object): string => drillResultText({ ...TESTED, ...more }, NOW);
  assert.match(said({}), /^would start in 34 s \(restore 31 s, start 3 s\) .* the service was not checked$/);
  assert.match(
    said({ level: 'answers', answerMs: 14_000 }),
    /^would recover in 48 s \(restore 31 s, start 3 s, first response 14 s\) from the backup of 4 h ago/,
  );
  assert.match(said({ failure: 'it stopped' }), /^did not recover from .*: it stopped$/);
  assert.match(
    drillResultText(TESTED, NOW, { lacksShell: true }),
    /not checked \(no root shell is configured\)$/,
  );
});

test('only a check that targets the guest itself can fail the test', () => {
  const common = { label: 'check', timeoutMs: 1, attempts: 1 } as const;
  const tcp = (host: string, ips: readonly string[]): readonly unknown[] => {
    const question = toIsolatedCheck({ ...common, kind: 'tcp', host, port: 80 }, ips);
    return question?.ask == null ? [] : ['host' in question.ask ? question.ask.host : '', question.sure];
  };
  assert.deepEqual(tcp('10.0.0.101', ['10.0.0.101']), ['10.0.0.101', true]);
  assert.deepEqual(tcp('10.0.0.9', ['10.0.0.101']), []);
  // With DHCP it has no address without a network.
  assert.deepEqual(tcp('10.0.0.150', []), ['127.0.0.1', true]);
  // The name may lead to a reverse proxy.
  assert.deepEqual(tcp('wiki.example', ['10.0.0.101']), ['10.0.0.101', false]);
  assert.equal(toIsolatedCheck({ ...common, kind: 'ping', host: '10.0.0.101' }, ['10.0.0.101']), null);
});

test('a check with `site` reaches a test copy at its address, under the name of the site', () => {
  const spec = check.parse({ http: { url: 'https://10.0.0.101/', site: 'cloud.example' } });
  const ask = toIsolatedCheck(spec, ['10.0.0.101'])?.ask;
  assert.ok(ask?.how === 'tls');
  assert.deepEqual([ask.host, ask.name], ['10.0.0.101', 'cloud.example']);
  assert.match(atob(ask.send), /^Host: cloud\.example\r$/m);
});

describe('the next scheduled test restore', () => {
  const day = 86_400_000;
  const at = (name: string, ago: number): Record<string, DrillHistory> => {
    const last = { ...TESTED, at: NOW - ago };
    return { [name]: { last, passed: last } };
  };
  const due = (
    more: Partial<DrillDueInput> = {},
    between: { from: number; to: number } | null = null,
  ): string | undefined => {
    const w = world().has({ name: 'other', vmid: 102 });
    const wanted = { ...w.container(), drill: { everyMs: 7 * day, between } };
    return dueForDrill({
      inventory: { guests: { dns: wanted, other: { ...wanted, name: 'other' } } },
      state: w.state,
      observation: w.observation,
      decisions: w.decisions(),
      running: [],
      drilled: {},
      untested: {},
      now: NOW,
      minute: 60,
      ...more,
    })?.name;
  };

  test('picks a guest that was never tested, or else the one tested longest ago', () => {
    assert.equal(due(), 'dns');
    assert.equal(due({ drilled: at('dns', 30 * day) }), 'other');
    assert.equal(due({ drilled: { ...at('dns', 30 * day), ...at('other', 8 * day) } }), 'dns');
    assert.equal(due({ drilled: { ...at('dns', 6 * day), ...at('other', 8 * day) } }), 'other');
    assert.equal(due({ drilled: { ...at('dns', 6 * day), ...at('other', 6 * day) } }), undefined);
  });
  test('stays within its hours, also across midnight', () => {
    assert.equal(due({}, { from: 60, to: 300 }), 'dns');
    assert.equal(due({}, { from: 61, to: 300 }), undefined);
    assert.equal(due({}, { from: 1380, to: 120 }), 'dns');
    assert.equal(due({ minute: 120 }, { from: 1380, to: 120 }), undefined);
  });
  test('waits while another test starts, and for a day after an inconclusive one', () => {
    assert.equal(due({ untested: { dns: { at: NOW - 60_000 } } }), undefined);
    assert.equal(due({ untested: { dns: { at: NOW - 3_600_000 } } }), 'other');
    assert.equal(due({ untested: { dns: { at: NOW - 2 * day } } }), 'dns');
  });
  test('waits during a pause, and skips guests in maintenance', () => {
    const brake = { since: 0, until: null, by: 'anna', reason: '' };
    assert.equal(due({ state: { paused: brake, maintenance: {} } }), undefined);
    assert.equal(due({ state: { paused: null, maintenance: { dns: brake } } }), 'other');
    assert.equal(due({ state: { paused: null, maintenance: { 'home/pve1': brake } } }), undefined);
  });
});
