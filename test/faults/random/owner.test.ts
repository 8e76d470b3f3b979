/**
 * Plays the random stories while the owner keeps using Proxmox VE: between any two steps, and in the middle of
 * operations. `RUNS=100 npm test -- random/owner` plays that many new stories.
 */

import * as fc from 'fast-check';
import { parseDocument } from 'yaml';
import { OWNER_ACTIONS } from '../../support/harness/owner.ts';
import { WorldFile } from '../../support/harness/world.ts';
import { CALLS, DISTURBED_COMMANDS, randomSteps } from './acts.ts';
import { testRandomStories } from './stories.ts';
import { NAMES, randomWorld, type RandomWorld } from './worlds.ts';

/** Most actions concern the first guest, so that they meet its failover. */
const name = fc.constantFrom(NAMES[0], NAMES[0], NAMES[0], ...NAMES);
const action = fc
  .tuple(fc.constantFrom(...Object.keys(OWNER_ACTIONS)), fc.integer({ min: 1, max: 3 }), name)
  .map(([what, index, n]) => `the owner ${what} copy ${index} of ${n}`);

const ownerSteps: fc.Arbitrary<string[]> = fc.oneof(
  { weight: 6, arbitrary: action.map((step) => [step]) },
  {
    weight: 2,
    arbitrary: fc
      .tuple(fc.constantFrom(...CALLS), action)
      .map(([call, step]) => [`after /${call}/: ${step}`]),
  },
  // Going back to the original, and reusing its vmid.
  {
    weight: 1,
    arbitrary: name.map((n) => [`the owner stops copy 2 of ${n}`, `the owner starts copy 1 of ${n}`]),
  },
  {
    weight: 1,
    arbitrary: fc
      .tuple(name, fc.constantFrom('creates a guest beside', 'restores for a test'))
      .map(([n, what]) => [`the owner deletes copy 1 of ${n}`, 'cron', `the owner ${what} copy 1 of ${n}`]),
  },
  // The original has served for hours when the vmid of its deleted copy is reused.
  {
    weight: 1,
    arbitrary: fc
      .tuple(name, fc.constantFrom('clones', 'restores for a test', 'starts a connected restore of'))
      .map(([n, what]) => [
        `the owner deletes copy 2 of ${n}`,
        `the owner starts copy 1 of ${n}`,
        'cron',
        'wait 2h',
        `the owner ${what} copy 1 of ${n}`,
        'cron',
      ]),
  },
);

/** In worlds with two guests, each has two more volumes, of which one is in no backup. */
function withVolumes(drawn: RandomWorld): RandomWorld {
  const { world, containers } = drawn;
  if (containers.length !== 2) return drawn;
  const inventory = parseDocument(drawn.inventory);
  inventory.setIn(['defaults', 'failover', 'acceptLoss'], ['mp1', 'scsi2']);
  return {
    ...drawn,
    inventory: String(inventory),
    world: {
      ...world,
      containers: world.containers.map((guest) => ({
        ...guest,
        config: { mp0: `${volume(guest, 1)},mp=/data,backup=1`, mp1: `${volume(guest, 2)},mp=/photos` },
      })),
      vms: world.vms.map((guest) => ({
        ...guest,
        config: { scsi1: volume(guest, 1), scsi2: `${volume(guest, 2)},backup=0` },
      })),
    },
  };
}

function volume({ vmid }: { readonly vmid: number }, index: number): string {
  return `local:${vmid}/vm-${vmid}-disk-${index}.raw,size=16M`;
}

testRandomStories({
  title: 'whatever the owner does in Proxmox VE, no invariant is violated',
  worlds: randomWorld.map(withVolumes).map((drawn) => {
    const { world, containers } = drawn;
    const attach = <T>(guest: T): T => ({ ...guest, pool: 'family', acl: { 'user@pve': 'PVEVMUser' } });
    const jobs = WorldFile.parse({
      jobs: [{ id: 'nightly', vmids: containers.map(({ vmid }) => vmid) }],
    }).jobs;
    const owned = { ...world, containers: world.containers.map(attach), vms: world.vms.map(attach), jobs };
    return { ...drawn, hasOwner: true, world: owned };
  }),
  steps: fc
    .tuple(
      fc.boolean(),
      randomSteps,
      fc.array(fc.tuple(fc.nat(20), ownerSteps), { minLength: 2, maxLength: 8 }),
    )
    .map(([isMoved, steps, added]) => [
      ...(isMoved ? [`run failover ${NAMES[0]} --planned`, 'cron'] : []),
      ...steps
        .slice(0, 20)
        .flatMap((step, index, { length }) => [
          ...added.flatMap(([at, more]) => (at % length === index ? more : [])),
          step,
        ]),
    ]),
  fixed: { seeds: [100], runs: 4 },
  regressions: [
    { seed: 660_001, path: '5' },
    { seed: 1_584_620_070, path: '41' },
    { seed: 33_725_532, path: '2' },
    { seed: 1_781_969_623, path: '32' },
  ],
  written: DISTURBED_COMMANDS,
  words: 'random/owner',
  told: (all) =>
    `stories with the owner: ${all.runs} runs, ${all.steps} steps, ${all.operations} operations (${all.failovers} failovers done), ${all.held} guests recovered by an advised command, ${all.home} back on their vmids`,
});
