/**
 * The boot rule in random homes. The power fails before, during or after a failover, and any subset of the machines boots
 * again, in any order.
 *   SEED=7,8 replays stories, and RUNS=100 plays new ones.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import fc from 'fast-check';
import { RUNS, SEED } from '../../support/switches.ts';
import { House, LAYOUTS } from './boots/house.ts';
import { Machines, MACHINES } from './boots/machines.ts';

/** In the last three, a power cut undoes the record of a copy's start, the end of its restore, and its start. */
const SAMPLE = [1, 2, 3, 4, 5, 6, 1_584_915_640, 292_482_173, 1_885_674_008];

/** Seconds from the return of the power; null: the machine stays off until the end. */
const delay = fc.constantFrom(0, 0, 20, 60, 130, 240, 420, null);
const stories = fc.record({
  layout: fc.constantFrom(...LAYOUTS),
  /** A number: the power fails that many seconds after the owner has confirmed the failover. */
  failover: fc.oneof(fc.constantFrom('none', 'done', 'done'), fc.integer({ min: 5, max: 150 })),
  delays: fc.array(delay, { minLength: MACHINES.length, maxLength: MACHINES.length }),
});

const seeds =
  SEED?.split(',').map(Number) ??
  (RUNS === undefined ? SAMPLE : Array.from({ length: Number(RUNS) }, () => randomInt(2 ** 31)));

for (const seed of seeds)
  for (const { layout, failover, delays } of fc.sample(stories, { seed, numRuns: 1, unbiased: true })) {
    const order = MACHINES.map((name, n) => `${name} ${delays[n] ?? 'off'}`).join(', ');
    test(`SEED=${seed}: ${layout}, failover ${failover}, ${order}`, () =>
      House.play(layout, { gigabytes: 4 }, async (house) => {
        const machines = new Machines(house);
        const unexcused: string[] = [];
        house.onStaleStart = ({ name }) => void (machines.mayStartUnknowingly(name) || unexcused.push(name));
        if (failover === 'done') await house.failOver();
        else if (failover !== 'none')
          await house.failOver(...house.home.nodes.slice(1).map((node) => `in ${failover}s: kill ${node}`));
        await machines.losePower(typeof failover === 'number' ? failover : 0);

        for (let second = 0; second < 600; second += 10) {
          for (const [n, name] of MACHINES.entries()) if (delays[n] === second) await machines.boot(name);
          await house.home.tick();
        }
        const own = house.home.names.filter((name) => name !== 'db');
        if (failover === 'none' && machines.canRunAlone('pve1') && !(await house.runWithin(2, ...own))) {
          assert.equal(house.advised.length, 1, 'the survivor needs exactly one command');
          await house.obey('pve1');
          assert.ok(await house.runWithin(5, ...own), 'the command has not started the guests of pve1');
        }

        for (const name of MACHINES) await machines.boot(name);
        const { names } = house.home;
        await house.runWithin(12, ...names);
        await house.step(2);
        assert.deepEqual(unexcused, [], 'originals have started with old data');
        if (house.staleStarts.length > 0) return;
        // The unprivileged service of a pair cannot unlock what an interrupted restore or backup has left.
        if (layout === 'pair' && typeof failover === 'number' && house.home.down.length > 0)
          return assert.notDeepEqual(house.advised, []);
        // A copy whose config was lost cannot start, so the owner is advised to return to the original.
        const hasLostConfig =
          typeof failover === 'number' &&
          house.home.inbox.some(({ text }) => text.includes('has lost the new config'));
        const advice = hasLostConfig ? JSON.stringify(house.advised) : '';
        const isAway = (name: string): boolean =>
          house.replaced.has(name) && !advice.includes(`adopt ${name} `);
        if (house.home.down.length > 0) await house.obey('pve2');
        assert.ok(
          await house.runWithin(8, ...names),
          `all machines are on, but not ${house.home.down.join()}`,
        );
        for (const [n, place] of house.where(...names).entries())
          assert.match(place, isAway(names[n] ?? '') ? /^pve\d\/\d{7,}$/ : /^pve\d\/\d+$/);
      }));
  }
