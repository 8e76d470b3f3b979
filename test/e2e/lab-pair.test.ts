/** Tests a two-node lab without a QDevice: the surviving node continues alone. */

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { inProcess } from '../support/e2e/in-process.ts';
import { proxwarden, quick, told } from '../support/e2e/stage.ts';
import { freeBase } from '../support/lab/sockets.ts';

const RUNS_MOST = 15;

test('in a two-node lab, guests fail over to pve2 after pve1 is powered off', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-e2e-'));
  const dir = join(folder, 'pair');
  t.after(async () => {
    await proxwarden(['lab', 'down', '--inventory', dir]);
    rmSync(folder, { recursive: true, force: true });
  });
  const portBase = String(await freeBase());
  const up = await proxwarden(
    `lab up --background --nodes 2 --speed 20 --port-base ${portBase} --inventory`.split(' ').concat(dir),
  );
  assert.equal(up.code, 0, told(up));
  const [, inventory = '', bin = ''] =
    /^ {2}export PROXWARDEN_INVENTORY=(\S+) PATH=(\S+):"\$PATH"$/m.exec(up.stdout) ?? [];
  const env = { PROXWARDEN_INVENTORY: inventory, PATH: `${bin}:${process.env['PATH'] ?? ''}` };
  const file = join(inventory, 'home.yaml');
  writeFileSync(file, quick(readFileSync(file, 'utf8')));

  const type = (line: string) => inProcess(line.split(' '), { env });
  const well = await type('check-and-failover');
  assert.equal(well.code, 0, told(well));
  const off = await type('fence off pve1 --yes pve1');
  assert.equal(off.code, 0, told(off));
  let said = '';
  for (let run = 0; run < RUNS_MOST && !/web is running on pve2/.test(said); run += 1) {
    await sleep(600);
    said += told(await type('check-and-failover'));
  }
  assert.match(said, /lower expected votes: pve2 has quorum without pve1/);
  assert.match(said, /dns is running on pve2 as CT 1000101/);
  assert.match(said, /web is running on pve2 as CT 1000102/);
  const truth = await type('lab status');
  assert.match(truth.stdout, /no split-brain recorded/);
});
