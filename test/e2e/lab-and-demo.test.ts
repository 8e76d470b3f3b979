/** Tests `lab` and `demo` as a user runs them in a clone. */

import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import * as z from 'zod';
import { examplePorts } from '../../lib/lab/control/example.ts';
import { wrapLines } from '../../lib/tell/formats/wrap.ts';
import { inProcess } from '../support/e2e/in-process.ts';
import { assertRefused, proxwarden, told, type Ran } from '../support/e2e/stage.ts';
import { freeBase, tcp } from '../support/lab/sockets.ts';

test('the demo fits 80 lines, and shows the steps for a failed service and then for a failed node', async () => {
  const ran = await proxwarden(['demo'], { limitMs: 120_000 });
  assert.equal(ran.code, 0, told(ran));
  // A terminal draws the steps without their timestamps.
  const text = `${ran.stdout}${ran.stderr}`.replaceAll(
    /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d (?:db|web): (?!unhealthy|failover)/gm,
    '    ',
  );
  const rows = wrapLines(text.trimEnd(), 80, true).split('\n');
  assert.ok(rows.length <= 80, `${rows.length} rows:\n${rows.join('\n')}`);
  assert.match(ran.stderr, /db: unhealthy \(2 of 2 failures\): node pve2 is offline/);
  assert.match(ran.stderr, /db: failover done: db is running on pve1 as CT 1000103/);
  assert.doesNotMatch(ran.stderr, / is waiting: | pass {2}|op-\d/);
  assert.equal(ran.stderr.match(/: verify health: /g)?.length, 2);
  assert.match(ran.stderr, /web: back up source: [^]*web is running on pve3 as CT 1000102[^]*db: unhealthy/);
  assert.doesNotMatch(ran.stderr, /db: unhealthy[^]*web is up again/);
  assert.match(ran.stdout, /No split-brain: no guest ever ran twice at the same time\./);
  // The next test runs these two commands.
  assert.match(ran.stdout, /lab up --background`,\s+then\s+`.*check --inventory inventory\/example`/);
});

test('the lab starts in the background, simulates faults and stops', async (t) => {
  const { api, ...others } = examplePorts(18_000);
  const ports = [...Object.values(api), ...Object.values(others)];
  const taken = await Promise.all(ports.map(async (port) => (await tcp(port)) === 'open'));
  if (taken.includes(true)) return t.skip('the ports of the example (18000 and up) are in use');
  const clone = mkdtempSync(join(tmpdir(), 'proxwarden-e2e-clone-'));
  cpSync(join('inventory', 'example'), join(clone, 'inventory', 'example'), {
    recursive: true,
    filter: (path) => !path.includes('.lab'),
  });
  // Only the command that starts a lab needs a separate process.
  const type = (line: string): Promise<Ran> =>
    (line.includes('lab up') ? proxwarden : inProcess)(line.split(' '), { cwd: clone });
  t.after(async () => {
    await type('lab down');
    rmSync(clone, { recursive: true, force: true });
  });
  const ok = async (line: string): Promise<string> => {
    const ran = await type(line);
    assert.equal(ran.code, 0, `${line}: ${told(ran)}`);
    return ran.stdout;
  };
  assertRefused(
    await type('lab status'),
    2,
    /no lab is running for .*inventory\/example\n {2}→ start one with/,
  );
  const up = await type('lab up --background --speed 20');
  assert.equal(up.code, 0, told(up));
  assert.match(
    up.stdout,
    /^the lab is up \(pid \d+\): three nodes of Proxmox VE \d\.\d\n {2}API {4}https:\/\/127\.0\.0\.1:18006 .*\n {2}token {2}\/.*\/\.lab\/token\n.*\n {2}export PROXWARDEN_INVENTORY=\/.*\/inventory\/example\n/,
  );
  assertRefused(await type('lab up --background'), 75, /a lab is already running for /);
  assert.equal((await type('lab up')).code, 75);
  assert.match(await ok('check --inventory inventory/example'), /^dns +protect +healthy/m);
  const report = z.looseObject({
    nodes: z.array(z.unknown()),
    containers: z.array(z.looseObject({ hostname: z.string(), state: z.string() })),
  });
  const status = async () => report.parse(JSON.parse(await ok('lab status --json')));
  assert.deepEqual([(await status()).nodes.length, (await status()).containers.length], [3, 5]);
  assert.match(await ok('lab status'), /^pve1 +on +up +up +yes$[^]*no split-brain recorded$/m);
  assert.match(await ok('lab break web'), /web/);
  assert.equal((await type('check web --inventory inventory/example')).code, 3);
  assert.match(await ok('lab fix web'), /web/);
  await ok('check web --inventory inventory/example');
  assert.match(await ok('lab fill nas'), /nas/);
  const full = await type('backup db --inventory inventory/example');
  assert.equal(full.code, 1, told(full));
  assert.match(full.stderr, /no space left on device/);
  await ok('lab drain nas');
  await ok('lab cut pve2');
  assert.match(await ok('lab status'), /^pve2 +on +cut /m);
  await ok('lab mend pve2');
  await ok('lab kill pve1');
  assert.equal((await status()).containers.filter((c) => c.state === 'off-with-node').length, 3);
  // Until pve2 has rejoined, there is no quorum without pve1, and the result is inconclusive.
  const codes: number[] = [];
  while (codes.length < 10 && codes.at(-1) !== 3)
    codes.push((await type('check --inventory inventory/example')).code ?? -1);
  assert.equal(codes.at(-1), 3, codes.join(' '));
  await ok('lab revive pve1');
  assertRefused(await type('lab kill pve9'), 2, /pve9/);
  assertRefused(await type('lab kill'), 2, /`lab kill` needs the name of a node, a guest or a storage/);
  assert.ok(existsSync(join(clone, 'inventory', 'example', '.lab', 'state')));
  await ok('lab down');
  assert.equal((await type('lab status')).code, 2);
  // A new lab is a new cluster, so the old state is deleted.
  await ok('lab up --background --speed 20');
  assert.match(
    (await type('status --inventory inventory/example')).stdout,
    /^This account has no record of any run/,
  );
  await ok('lab down');
});

test('the lab refuses an inventory of a real cluster, and creates its own if there is none', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-e2e-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const mine = join(folder, 'mine');
  mkdirSync(mine);
  writeFileSync(join(mine, 'home.yaml'), 'cluster: home\n');
  const refused = /mine is not a lab inventory, because none of its files uses file:\.lab\/token\n {2}→ /;
  assertRefused(await proxwarden(['lab', 'up', '--inventory', mine]), 2, refused);
  assertRefused(await proxwarden(['lab', 'up'], { env: { PROXWARDEN_INVENTORY: mine } }), 2, refused);
  assert.ok(!existsSync(join(mine, '.lab')));
  const made = join(folder, 'a new one');
  const up = (...words: string[]): Promise<Ran> =>
    proxwarden(['lab', 'up', '--background', '--inventory', made, ...words]);
  t.after(() => proxwarden(['lab', 'down', '--inventory', made]));
  const portBase = await freeBase();
  const ran = await up('--port-base', String(portBase), '--pve', '8');
  assert.equal(ran.code, 0, told(ran));
  assert.match(ran.stdout, /Proxmox VE 8\.4\n/);
  assert.match(ran.stdout, new RegExp(`https://127\\.0\\.0\\.1:${portBase + 6} `));
  assert.match(ran.stdout, /export PROXWARDEN_INVENTORY='\/.*\/a new one'\n/);
  const env = { PROXWARDEN_INVENTORY: made };
  assert.match((await proxwarden(['check'], { env })).stdout, /^dns +protect +healthy/m);
  assert.equal((await proxwarden(['lab', 'down'], { env })).code, 0);
  const other = portBase === 30_000 ? 31_000 : 30_000;
  assertRefused(await up('--port-base', String(other)), 2, /uses the port base \d+, not 3\d000\n {2}→ /);
});
