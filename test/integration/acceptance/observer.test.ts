/** The observer, and what feeds it from a real node. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { Observer, type Copy } from '../../real/observer.ts';
import { LIST_COPIES, sessionReader } from '../../real/watch.ts';
import { scratchFolder } from '../../scratch.ts';

const MAC = 'BC:24:11:00:00:01';
const original: Copy = { node: 'pve1', vmid: 101, kind: 'container', name: 'web', macs: [MAC] };
const copy: Copy = { ...original, node: 'pve2', vmid: 1000101, macs: ['BC:24:11:00:00:02', MAC] };
const TWICE = 'web ran twice: 1000101 on pve2 and 101 on pve1';
const START = 1_800_000_000_000;

test('a late report is no split-brain until the node confirms it', () => {
  const observer = new Observer({ now: () => START });
  observer.report('pve1', [original]);
  observer.report('pve2', [copy]);
  observer.report('pve2', [copy]);
  assert.deepEqual([...observer.violations], []);
  observer.report('pve1', [original]);
  assert.deepEqual([...observer.violations], [TWICE]);
});

test('the copies of a disconnected node count as running', () => {
  const observer = new Observer({ now: () => START });
  observer.report('pve1', [original]);
  observer.setDisconnected('pve1', true);
  observer.report('pve2', [copy]);
  assert.deepEqual([...observer.violations], [TWICE]);
});

test("a node's record shows whether it ran a copy at the same time, although its clock is wrong", async () => {
  /** The copy runs from 20 s to 60 s, and two copies are tolerated from 50 s on. */
  async function violationsIfOriginalRanAt(second: number): Promise<string[]> {
    let seconds = 0;
    const now = (): number => START + seconds * 1000;
    const observer = new Observer({ now });
    const runUntil = async (end: number): Promise<void> => {
      for (; seconds < end; seconds += 1) observer.report('pve2', seconds < 20 ? [] : [copy]);
    };
    await runUntil(50);
    await observer.tolerate(() => runUntil(60));
    const stamp = (at: number): string => `${(START + (at + 3600) * 1000) * 1000}`;
    const lines = [
      stamp(60),
      `${stamp(second)} 101,container,web,${MAC.toLowerCase()}`,
      '18\0\0',
      'live',
      stamp(60),
    ];
    lines.forEach(sessionReader('pve1', observer, now));
    assert.deepEqual(observer.running(), [copy]);
    return [...observer.violations];
  }
  assert.deepEqual(await violationsIfOriginalRanAt(30), [TWICE]);
  assert.deepEqual(await violationsIfOriginalRanAt(10), []);
  assert.deepEqual(await violationsIfOriginalRanAt(55), []);
});

test('a node lists the containers and VMs that have any interface on the network', async (t) => {
  const root = scratchFolder('node');
  t.after(() => rmSync(root, { recursive: true }));
  const files: Record<string, string> = {};
  const link = (name: string, state: string, frames: number, isOnBridge = true): void => {
    files[`sys/class/net/${name}/operstate`] = `${state}\n`;
    files[`sys/class/net/${name}/statistics/rx_packets`] = `${frames}\n`;
    if (isOnBridge) files[`sys/class/net/${name}/master`] = '';
  };
  for (const vmid of [101, 102, 103])
    files[`var/lib/lxc/${vmid}/config`] =
      `lxc.uts.name = ct${vmid}\nlxc.net.0.hwaddr = A\nlxc.net.1.hwaddr = B\n`;
  link('veth101i0', 'up', 0);
  link('veth101i1', 'up', 0);
  link('veth102i0', 'down', 0);
  link('veth102i1', 'up', 0);
  link('veth103i0', 'up', 9, false);
  for (const vmid of [201, 202]) {
    files[`run/qemu-server/${vmid}.pid`] = `${vmid}0\n`;
    const words = [
      'kvm',
      '-name',
      `vm${vmid},debug-threads=on`,
      '-device',
      `virtio-net-pci,mac=${MAC},netdev=net1`,
    ];
    files[`proc/${vmid}0/cmdline`] = `${words.join('\0')}\0`;
  }
  link('tap201i1', 'unknown', 3);
  link('tap202i1', 'unknown', 0);
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  const child = spawn('bash', [LIST_COPIES], { env: { PATH: process.env['PATH'], ROOT: root } });
  t.after(() => child.kill());
  const lines: unknown[] = await once(createInterface(child.stdout), 'line');
  assert.match(
    String(lines[0]),
    new RegExp(`^\\d{16} 101,container,ct101,A,B 102,container,ct102,A,B 201,vm,vm201,${MAC}$`),
  );
});
