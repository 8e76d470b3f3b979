/** Measures what the boot rule costs after a power cut, and what it prevents, on the virtual clock. */

import assert from 'node:assert/strict';
import { MINUTE_MS } from '../../lib/util/units.ts';
import { House, type Layout } from '../faults/random/boots/house.ts';
import { median, ms, type Bench, type Measure } from './measure.ts';

/** The seconds of the minute at which the nodes are powered on. ProxWarden's runs begin at the full minute. */
const MOMENTS = [10, 30, 50];
const WAIT_MINUTES = 8;

const BOOTS: readonly (readonly [what: string, layout: Layout, nodes: readonly string[]])[] = [
  ['both nodes of a cluster boot', 'QDevice', ['pve1', 'pve2']],
  ['one node boots beside a QDevice and a NAS', 'QDevice', ['pve1']],
  ['the same, with ProxWarden on a separate host', 'cron, QDevice', ['pve1']],
  ['both nodes of a mutual pair boot (name server)', 'pair', ['pve1', 'pve2']],
  ['one node of a mutual pair boots (name server)', 'pair', ['pve1']],
];

/** Without the boot hold, nothing waits for the rule's answer, and Proxmox VE starts the guests. */
async function inHouse<T>(layout: Layout, hasRule: boolean, story: (house: House) => Promise<T>): Promise<T> {
  const results: T[] = [];
  await House.play(layout, {}, async (house) => {
    if (!hasRule) await house.step(...house.home.nodes.map((node) => `boot hold of ${node} removed`));
    results.push(await story(house));
  });
  return results[0] ?? assert.fail('the story has no result');
}

/** The time from powering those nodes on until dns is started. */
async function bootMs(house: House, nodes: readonly string[], second: number): Promise<number> {
  const { clock, labs } = house.stage;
  await house.step('kill pve1', 'kill pve2', 2);
  while (clock.now() % MINUTE_MS !== second * 1000) await house.home.tick();
  const from = clock.now();
  await house.step(...nodes.map((node) => `revive ${node}`));
  assert.ok(await house.runWithin(WAIT_MINUTES, 'dns'), 'dns was not started');
  const start = labs.of('pve1').events.find(({ at, text }) => at >= from && / \(dns\) started /.test(text));
  return (start?.at ?? assert.fail('the lab has logged no start')) - from;
}

/** The originals that a node starts although they were replaced while it was off. */
async function staleStarts(house: House): Promise<{ readonly started: number; readonly replaced: number }> {
  await house.failOver();
  await house.step('kill pve2', 1, 'revive pve1', WAIT_MINUTES);
  return { started: house.staleStarts.length, replaced: house.replaced.size };
}

export const boot: Bench = async ({ quick }) => {
  const rows: Measure[] = [];
  for (const [what, layout, nodes] of quick ? BOOTS.slice(1, 2) : BOOTS) {
    const time = (hasRule: boolean, second: number): Promise<number> =>
      inHouse(layout, hasRule, (house) => bootMs(house, nodes, second));
    const times: number[] = [];
    for (const second of quick ? MOMENTS.slice(0, 1) : MOMENTS) times.push(await time(true, second));
    const bareMs = await time(false, 30);
    const [usual, most] = [ms(median(times)), ms(Math.max(...times))];
    rows.push({
      what,
      ours: usual === most ? usual : `median ${usual}, maximum ${most}`,
      against: `without the hold and its rule (subtracted from the result): ${ms(bareMs)}`,
      value: median(times) - bareMs,
      goal: null,
      unit: 'ms',
    });
  }
  const ours = await inHouse('QDevice', true, staleStarts);
  const bare = await inHouse('QDevice', false, staleStarts);
  assert.ok(bare.started > 0, 'the story has no risk for the rule to prevent');
  return [
    ...rows,
    {
      what: 'a node that has missed a failover boots beside a QDevice: replaced originals that start',
      ours: `${ours.started} of ${ours.replaced}`,
      against: `without the hold and its rule: ${bare.started} of ${bare.replaced}`,
      value: (100 * ours.started) / ours.replaced,
      goal: 0,
      unit: '%',
    },
  ];
};
