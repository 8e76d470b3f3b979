/** Tests `init` on each topology of the lab: `validate` and `doctor` accept the inventories that it writes. */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { labUp } from '../../lib/lab/control/control.ts';
import { writeExample } from '../../lib/lab/control/inventory.ts';
import { topologyFlags, DEFAULT_TOPOLOGY, type Topology } from '../../lib/lab/control/topology.ts';
import { inProcess } from '../support/e2e/in-process.ts';
import { told, type Ran } from '../support/e2e/stage.ts';
import { freeBase } from '../support/lab/sockets.ts';

/** `warnings`: the expected findings of `doctor`, besides the missing notification target. */
const SHAPES: readonly (Partial<Topology> & { pve?: 8; warnings?: string[] })[] = [
  { pve: 8 },
  { pbs: true },
  { nodes: 2, warnings: ['quorum-fragile'] },
  { nodes: 2, qdevice: true },
  { nodes: 2, standalone: true },
];

describe('init against the lab', { skip: process.platform !== 'linux' && 'only Linux has 127/8' }, () => {
  for (const { pve, warnings = [], ...given } of SHAPES) {
    const shape = { ...DEFAULT_TOPOLOGY, ...given };
    test(`lab up${topologyFlags(shape)}${pve === undefined ? '' : ` --pve ${pve}`}`, async (t) => {
      const folder = mkdtempSync(join(tmpdir(), 'proxwarden-init-'));
      t.after(() => rmSync(folder, { recursive: true, force: true }));
      const ground = { dir: join(folder, 'lab'), portBase: await freeBase(), shape };
      writeExample(ground, '.');
      const running = await labUp({ ...ground, speed: 1, ...(pve === undefined ? {} : { pve }) });
      t.after(() => running.close());
      const mine = join(folder, 'mine');
      const run = (...words: string[]): Promise<Ran> =>
        inProcess([...words, '--inventory', mine, '--state', join(folder, 'state')], { cwd: folder });
      const ok = async (...words: string[]): Promise<string> => {
        const ran = await run(...words);
        assert.equal(ran.code, 0, told(ran));
        return ran.stdout;
      };
      const files = join(ground.dir, '.lab');
      const pin = new X509Certificate(readFileSync(join(files, 'ca.pem'))).fingerprint256;
      const known = ['--token', `file:${join(files, 'token')}`, '--fingerprint', pin];
      const nodes = shape.standalone ? ['pve1', 'pve2'] : ['pve1'];
      for (const node of nodes)
        await ok('init', '--endpoint', `https://127.0.0.1:${running.ports[node]}`, ...known);
      if (shape.standalone) {
        // init does not turn onboot off without confirmation, so failover is blocked until the operator chooses.
        assert.match((await run('doctor')).stdout, /^FAIL +onboot-unguarded:/m);
        await ok('init', '--pair', 'manual');
      }
      const guests = 5;
      assert.match(await ok('validate'), new RegExp(`${guests} guests`));
      assert.equal((await ok('check')).match(/ healthy /g)?.length, guests);
      const { stdout, code } = await run('doctor');
      const found = [...stdout.matchAll(/^(?:WARN|FAIL) +([\w-]+):/gm)].map(([, id = '']) => id);
      assert.deepEqual(found.toSorted(), [...warnings, 'notify-none'].toSorted(), stdout);
      // The missing alert target alone does not change the exit code.
      assert.equal(code, warnings.length === 0 ? 0 : 3);
      if (!shape.standalone) return;
      // Follows the advice in the generated file.
      const file = join(mine, 'pve1.yaml');
      writeFileSync(file, readFileSync(file, 'utf8').replace(/^ +mode: observe/gm, '    nodes: [pve2/pve2]'));
      assert.match(
        (await run('doctor', '--verbose')).stdout,
        /CT 101 on pve1, manual failover, can move to pve2\/pve2,/,
      );
    });
  }
});
