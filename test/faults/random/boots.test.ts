/**
 * The boot rule in random homes. The power fails before, during or after a failover, and any subset of the machines boots
 * again, in any order. The name server, the router, the NAS and the ntfy server may be guests.
 *   SEED=7,8 replays stories, and RUNS=100 plays new ones.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import fc from 'fast-check';
import { RUNS, SEED } from '../../support/switches.ts';
import { House, LAYOUTS, type Extras } from './boots/house.ts';
import { Machines, MACHINES } from './boots/machines.ts';
import { leftInSilence, waitingGuests } from './boots/never-worse.ts';

/** In houses without extras, a power cut undoes the record of a copy's start, the end of its restore, and its start. */
const PLAIN = [1_584_915_640, 292_482_173, 1_885_674_008];
/**
 * In 3, 16 and 22, the alert cannot get out. In 21, a second vote gives an outdated node its quorum. In the next one,
 * both nodes of a pair have a guest that waits. In the next, outdated configs prevail. In the next, the target
 * fails during a restore and stays off. In the next, the state that prevails has not seen the failover. In the last
 * one, the journal has lost the copy's start.
 */
const SAMPLE = [
  1, 2, 3, 4, 5, 6, 16, 21, 22, 33_899_174, 1_785_863_260, 1_431_114_917, 1_955_960_827, 645_139_497,
];

/** Seconds from the return of the power; null: the machine stays off until the end. */
const delay = fc.constantFrom(0, 0, 20, 60, 130, 240, 420, null);
const stories = fc.record({
  layout: fc.constantFrom(...LAYOUTS),
  /** A number: the power fails that many seconds after the owner has confirmed the failover. */
  failover: fc.oneof(fc.constantFrom('none', 'done', 'done'), fc.integer({ min: 5, max: 150 })),
  delays: fc.array(delay, { minLength: MACHINES.length, maxLength: MACHINES.length }),
});

const rarely = fc.constantFrom(false, false, true);
const variants = fc.record({
  /** Only pve1 survives the power cut, which the delays alone rarely cause. */
  isAlone: fc.boolean(),
  hasGateway: rarely,
  hasNtfyGuest: rarely,
  hasSecondVote: fc.constantFrom(false, true, true),
  hasPairNas: fc.boolean(),
  usesDns: fc.constantFrom(false, true, true),
  nas: fc.constantFrom('by address', 'by name', 'by name', 'a guest'),
  isModemLost: rarely,
  /** No failover has happened, so nothing needs to wait. */
  isUneventful: rarely,
});

function draw<T>(arbitrary: fc.Arbitrary<T>, seed: number): T {
  const [value] = fc.sample(arbitrary, { seed, numRuns: 1, unbiased: true });
  assert.ok(value !== undefined);
  return value;
}

function storyOf(seed: number) {
  const story = draw(stories, seed);
  if (PLAIN.includes(seed)) return { ...story, extras: {} };
  const { isAlone, isModemLost, isUneventful, nas, hasSecondVote, hasPairNas, ...rest } = draw(
    variants,
    seed + 1,
  );
  const { layout, failover } = isUneventful ? { ...story, failover: 'none' as const } : story;
  const hasNas = layout === 'pair' ? hasPairNas : !layout.endsWith('no NAS');
  const extras: Extras = {
    ...rest,
    hasPairNas: layout === 'pair' && hasNas,
    hasSecondVote: hasSecondVote && ['cron', 'two', 'two, no NAS'].includes(layout),
    isNasNamed: hasNas && nas === 'by name',
    // No guest of pve1 can be failed over if its backups are there too.
    ...(hasNas && nas === 'a guest' ? { vaultOn: failover === 'none' ? 'pve1' : 'pve2' } : {}),
  };
  const delays = MACHINES.map((name, n) => {
    const drawn = story.delays[n] ?? null;
    if ((isAlone && name === 'pve2') || (isModemLost && name === 'modem')) return null;
    return isAlone && (name === 'pve1' || name === 'QDevice') ? (drawn ?? 0) : drawn;
  });
  return { layout, failover, delays, extras };
}

const seeds =
  SEED?.split(',').map(Number) ??
  (RUNS === undefined
    ? [...PLAIN, ...SAMPLE]
    : Array.from({ length: Number(RUNS) }, () => randomInt(2 ** 31)));

for (const seed of seeds) {
  const { layout, failover, delays, extras } = storyOf(seed);
  const traits = Object.entries(extras).flatMap(([key, value]) => (value === false ? [] : [key]));
  const order = MACHINES.map((name, n) => `${name} ${delays[n] ?? 'off'}`).join(', ');
  test(`SEED=${seed}: ${[layout, ...traits].join(', ')}, failover ${failover}, ${order}`, () =>
    House.play(layout, { ...extras, gigabytes: 4 }, async (house) => {
      const machines = new Machines(house);
      const unexcused: string[] = [];
      house.onStaleStart = ({ name }) => void (machines.mayStartUnknowingly(name) || unexcused.push(name));
      if (failover === 'done') await house.failOver();
      else if (failover !== 'none')
        await house.failOver(...house.home.nodes.slice(1).map((node) => `in ${failover}s: kill ${node}`));
      await machines.losePower(typeof failover === 'number' ? failover : 0);

      const since = house.stage.clock.now();
      for (let second = 0; second < 600; second += 10) {
        for (const [n, name] of MACHINES.entries()) if (delays[n] === second) await machines.boot(name);
        await house.home.tick();
      }
      // A pair cannot tell a lost network from a failed node, so it waits for as long as its alerts fail.
      if (layout === 'pair') await machines.boot('modem');
      const silent = (): string[] => leftInSilence(house, machines, since);
      // The last machine has had power for three minutes, and a failed alert is repeated after five.
      for (let left = machines.canAlert ? 8 : 33; left > 0 && silent().length > 0; left -= 1)
        await house.slowly(1);
      assert.deepEqual(silent(), [], 'guests stay down in silence');

      const own = house.home.names.filter((name) => waitingGuests(house, machines).includes(name));
      if (failover === 'none' && !(await house.runWithin(2, ...own))) {
        assert.equal(house.advised.length, 1, 'the survivor needs exactly one command');
        await house.obey(machines.isQuorate('pve1') ? 'pve1' : 'pve2');
        assert.ok(await house.runWithin(5, ...own), 'the command has not started the guests');
      }

      await machines.boot(...MACHINES);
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
      assert.ok(await house.runWithin(8, ...names), `all machines are on, but not ${house.home.down.join()}`);
      for (const [n, place] of house.where(...names).entries())
        assert.match(place, isAway(names[n] ?? '') ? /^pve\d\/\d{7,}$/ : /^pve\d\/\d+$/);
    }));
}
