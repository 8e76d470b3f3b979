import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { container, folder, HEAD, linesOf } from '../../support/inventory/folder.ts';

const SHELL = 'shell: local\n';
const INHERITED = HEAD.replace('defaults:\n', 'defaults:\n  standby: { node: pve2 }\n');

function standbyOf(t: TestContext, text: string): unknown {
  return loadInventory(folder(t, { 'a.yaml': text }), { env: {} }).guests['dns']?.standby;
}

test('a standby is configured by the guest’s entry or by the defaults', (t) => {
  const pve2 = { target: { cluster: 'home', node: 'pve2' } };
  assert.deepEqual(
    standbyOf(t, `${HEAD}containers:\n${container('dns', 101, '    standby: { node: pve2 }\n')}`),
    pve2,
  );
  assert.deepEqual(standbyOf(t, `${INHERITED}containers:\n${container('dns', 101)}`), pve2);
});

test('a guest’s standby inherits the limits that it does not set', (t) => {
  const head = INHERITED.replace('node: pve2', 'node: pve3, maxLag: 1h, maxDailyWrites: 2TiB');
  const own = '    standby: { node: pve2, maxLag: 0s }\n';
  assert.deepEqual(standbyOf(t, `${head}containers:\n${container('dns', 101, own)}`), {
    target: { cluster: 'home', node: 'pve2' },
    maxLagMs: 0,
    maxDailyBytes: 2 * 1024 ** 4,
  });
});

test('the default standby does not apply with standby: off, other nodes, same-vmid or mode observe', (t) => {
  for (const own of ['standby: off', 'nodes: [pve3]', 'failover: { identity: same-vmid }', 'mode: observe'])
    assert.equal(
      standbyOf(t, `${INHERITED}${SHELL}containers:\n${container('dns', 101, `    ${own}\n`)}`),
      undefined,
      own,
    );
});

test('an impossible standby setting is reported at its location', (t) => {
  const wrong: readonly (readonly [own: string, message: RegExp])[] = [
    [
      'standby: { node: pve9 }',
      /standby\.node {2}pve9 is not a target node of this guest {2}add it to nodes, or use one/,
    ],
    [
      'standby: { node: pve2 }\n    failover: { identity: same-vmid }',
      /a standby is not supported with failover.identity: same-vmid.*write standby: off/,
    ],
    ['standby: { node: pve2, maxDailyWrites: 50GB }', /maxDailyWrites {2}must be a size in MiB, GiB or TiB/],
    ['standby: { nod: pve2 }', /standby\.nod {2}is an unknown key/],
    ['cleanup: 1d', /cleanup {2}must be never, or at least 7d/],
    ['standby: true', /standby {2}must be off or a mapping {2}write standby: \{ node: pve2 \}/],
  ];
  for (const [own, message] of wrong) {
    const text = `${HEAD}${SHELL}containers:\n${container('dns', 101, `    ${own}\n`)}`;
    assert.match(linesOf(t, text).join('\n'), message);
  }
});

test('a standby has a shorter node grace period, unless the inventory sets one', (t) => {
  const graceOf = (own: string): readonly (number | undefined)[] => {
    const guest = loadInventory(
      folder(t, {
        'a.yaml': `${INHERITED}${SHELL}containers:\n${container('dns', 101, `    interval: 10s\n${own}`)}`,
      }),
      { env: {} },
    ).guests['dns'];
    return [guest?.nodeGraceMs, guest?.standby?.nodeGraceMs];
  };
  assert.deepEqual(graceOf(''), [120_000, 20_000]);
  assert.deepEqual(graceOf('    nodeGrace: 3m\n'), [180_000, undefined]);
  for (const none of ['standby: off', 'nodes: [pve3]', 'failover: { identity: same-vmid }'])
    assert.deepEqual(graceOf(`    ${none}\n`), [120_000, undefined], none);
});
