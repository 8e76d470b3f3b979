/**
 * Checks who has quorum, second by second: a lab gets the same treatment as the real clusters of two nodes, and must return
 * the same result each time that corosync was asked for its votes.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { Lab } from '../../../lib/lab/lab.ts';
import type { WorldSpec } from '../../../lib/lab/spec.ts';
import { VirtualClock } from '../../../lib/lab/virtual-clock.ts';
import { Bench, countingHex, list, WORLD } from '../../support/lab/world.ts';
import { recorded } from './recordings.ts';

const Votes = z.object({ quorate: z.enum(['Yes', 'No']) });
const OfNodes = z.record(z.string(), Votes);

interface Story {
  readonly file: string;
  /** The first and the last entry. */
  readonly entries: readonly [number, number];
  readonly world?: Partial<WorldSpec>;
  /** The actions, by the number of the entry at which they happened. */
  readonly done: Readonly<Record<number, (lab: Lab) => void>>;
}

const TWO_NODES = '9/27-two-nodes-boot-alone-two_node-active-ha';
const QDEVICE = '9/29-qdevice';
const device = { qdevice: { host: '10.199.9.1' } };

const STORIES: Readonly<Record<string, Story>> = {
  'one node fails, `pvecm expected 1`, the other boots without its link': {
    file: TWO_NODES,
    entries: [0, 20],
    done: {
      0: (lab) => lab.kill('pve2'),
      2: (lab) => lab.expectOne('pve1'),
      10: (lab) => {
        lab.cut('pve2');
        lab.revive('pve2');
      },
      15: (lab) => lab.mendNetwork('pve2'),
    },
  },
  'two_node: 1': {
    file: TWO_NODES,
    entries: [31, 81],
    world: { twoNode: true },
    done: {
      32: (lab) => lab.kill('pve2'),
      38: (lab) => {
        lab.cut('pve2');
        lab.revive('pve2');
      },
      43: (lab) => lab.mendNetwork('pve2'),
      51: (lab) => lab.cut('pve2'),
      60: (lab) => lab.mendNetwork('pve2'),
      67: (lab) => {
        lab.kill('pve1');
        lab.kill('pve2');
        lab.revive('pve1');
      },
      70: (lab) => lab.expectOne('pve1'),
      79: (lab) => lab.revive('pve2'),
    },
  },
  'nodes fail in a cluster with a QDevice': {
    file: QDEVICE,
    entries: [13, 65],
    world: device,
    done: {
      14: (lab) => lab.kill('pve2'),
      28: (lab) => {
        lab.cut('pve2');
        lab.revive('pve2');
      },
      33: (lab) => lab.mendNetwork('pve2'),
      41: (lab) => lab.setDevice('away'),
      46: (lab) => lab.kill('pve2'),
      50: (lab) => lab.expectOne('pve1'),
      52: (lab) => lab.setDevice('votes'),
      // The recording asks for the votes half a minute later.
      55: (lab) => lab.revive('pve2'),
      57: (lab) => {
        lab.kill('pve1');
        lab.kill('pve2');
        lab.revive('pve1');
      },
      64: (lab) => lab.revive('pve2'),
    },
  },
  'the QDevice and a node fail together': {
    file: QDEVICE,
    entries: [71, 75],
    world: device,
    done: {
      72: (lab) => {
        lab.setDevice('away');
        lab.kill('pve2');
      },
      74: (lab) => lab.expectOne('pve1'),
    },
  },
};

for (const [name, { file, entries, world, done }] of Object.entries(STORIES))
  test(`the lab counts votes as the real cluster did: ${name}`, async (t) => {
    const clock = new VirtualClock();
    const lab = new Lab({
      clock,
      world: { ...WORLD, pve: 9, nodes: WORLD.nodes.slice(0, 2), containers: [], backups: [], ...world },
      randomHex: countingHex(),
    });
    t.after(() => lab.close());
    const different: string[] = [];
    let began = clock.now();
    let compared = 0;
    for (const [index, entry] of recorded(file).entries()) {
      if (index < entries[0] || index > entries[1]) continue;
      const seconds = /^\[T\+([\d.]+)s/.exec(entry.name)?.[1];
      if (seconds === undefined) began = clock.now();
      else await clock.advanceTo(Math.max(clock.now(), began + Number(seconds) * 1000));
      done[index]?.(lab);
      const one = Votes.safeParse(entry.output).data;
      const node = /votes on (\w+)/.exec(entry.name)?.[1] ?? 'pve1';
      const asked = one === undefined ? OfNodes.safeParse(entry.output).data : { [node]: one };
      for (const [who, { quorate }] of Object.entries(asked ?? {})) {
        compared += 1;
        const ours = lab.nodeStatus().find((status) => status.name === who)?.quorate === true ? 'Yes' : 'No';
        if (ours !== quorate)
          different.push(`#${index} ${entry.name}: ${who} ${quorate}, in the lab ${ours}`);
      }
    }
    assert.ok(compared > 0);
    assert.deepEqual(different, []);
  });

test('after `pvecm expected 1`, /cluster/status reports no quorum but the HA manager does', async () => {
  const bench = new Bench({
    world: { ...WORLD, nodes: WORLD.nodes.slice(0, 2), containers: [], backups: [] },
  });
  const said = async (): Promise<unknown[]> => {
    const [cluster] = list(await bench.data('pve1', 'GET', '/cluster/status'));
    const [quorum] = list(await bench.data('pve1', 'GET', '/cluster/ha/status/current'));
    return [cluster?.['quorate'], quorum?.['quorate']];
  };
  const genuine = recorded(TWO_NODES).flatMap(({ name, output }) =>
    name.includes('say quorate =') ? [output] : [],
  );
  bench.lab.kill('pve2');
  await bench.clock.advance(11_000);
  const before = await said();
  bench.lab.expectOne('pve1');
  await bench.clock.advance(1_000);
  assert.deepEqual([before, await said()], genuine);
});
