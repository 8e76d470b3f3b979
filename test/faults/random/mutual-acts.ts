/** Random events for a mutual pair. The operator confirms only what is true, but powers nodes on at any time. */

import * as fc from 'fast-check';
import { OF_NODE, OUTSIDE } from '../../support/harness/links.ts';
import { CALLS, trouble, worldly } from './acts.ts';
import { NAMES } from './worlds.ts';

const name = fc.constantFrom(...NAMES);
const nodes = fc.constantFrom<readonly [string, string]>(['pve1', 'pve2'], ['pve2', 'pve1']);
const poll = (times: number): string[] => [`cron on pve1 pve2, ${times} times`, 'join'];

/** These events are about a cluster, a NAS or a third machine. */
const isPossible = (step: string): boolean =>
  !/migration of|\bnas\b|runner (cut|mended)|clock |at 10\.|^as |wipe state/.test(step);

const linkFault: fc.Arbitrary<string> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc
      .tuple(nodes, fc.constantFrom('all', 'api', ...OF_NODE))
      .map(([[from, to], what]) => `${from} loses ${what} of ${to}`),
  },
  {
    weight: 1,
    arbitrary: fc.tuple(nodes, fc.constantFrom(...OUTSIDE)).map(([[from], what]) => `${from} loses ${what}`),
  },
  { weight: 2, arbitrary: nodes.map(([node]) => `cut ${node}`) },
);

/** With a plug, `failover --node` powers the other node off, whether or not it has failed. */
const confirm = (on: string, off: string): string[] => [
  `on ${on}: word that ${off} is off`,
  `on ${on}: run failover --node ${off} --yes &`,
];

const command: fc.Arbitrary<string[]> = fc
  .tuple(nodes, name)
  .chain(([[on, other], guest]) =>
    fc.constantFrom(
      confirm(on, other),
      [`on ${on}: word that ${other} is off`],
      [`on ${on}: run failover ${guest} --planned --yes &`],
      [`on ${on}: run failback ${guest} --keep-original --yes &`],
      [`on ${on}: run failover ${guest} --yes &`],
      [`on ${on}: run backup ${guest} &`],
      [`on ${on}: run reconcile`],
      [`on ${on}: run ack ${guest}`],
      [`on ${on}: run pause --for 10m`],
      [`runners on ${on} die`],
      [`runners on ${on} die`, `on ${on}: wipe state`],
    ),
  );

const midway: fc.Arbitrary<string> = fc
  .tuple(
    fc.constantFrom(...CALLS.slice(0, 5)),
    fc.oneof(
      linkFault,
      nodes.chain(([node]) => fc.constantFrom(`kill ${node}`, `revive ${node}`, `runners on ${node} die`)),
    ),
  )
  .map(([call, fault]) => `after /${call}/: ${fault}`);

/** Only the node that has the guest can move it. */
const move = (verb: string): string[] => ['pve1', 'pve2'].map((on) => `on ${on}: run ${verb} --yes &`);

/** A fault that waits for a call or a write rarely fires without a move. */
const disturbedMove: fc.Arbitrary<string[]> = fc
  .tuple(fc.oneof(trouble(), midway).filter(isPossible), name)
  .map(([fault, guest]) => [fault, ...move(`failover ${guest} --planned`), ...poll(2)]);

const perhaps = (step: fc.Arbitrary<string>): fc.Arbitrary<string[]> => fc.array(step, { maxLength: 1 });

/** The usual outages, each with a network fault or an event in the middle of the recovery. */
const opening: fc.Arbitrary<string[]> = fc
  .tuple(nodes, name, perhaps(linkFault), perhaps(midway))
  .chain(([[a, b], guest, link, event]) => {
    const failure = [`kill ${a}`, ...poll(3), ...event, ...confirm(b, a), ...poll(1)];
    return fc.constantFrom(
      [...failure, ...link, `revive ${a}`, ...poll(2)],
      [
        ...failure,
        `kill ${b}`,
        `revive ${a}`,
        ...poll(4),
        ...confirm(a, b),
        ...poll(1),
        ...link,
        `revive ${b}`,
      ],
      [
        ...failure,
        `revive ${a}`,
        ...poll(2),
        ...link,
        ...event,
        ...move(`failback ${guest} --keep-original`),
        ...poll(2),
      ],
      [`kill ${a}`, `kill ${b}`, ...link, ...event, `revive ${a}`, `revive ${b}`, ...poll(2)],
      [...link, `cut ${a}`, ...poll(4), ...confirm(a, b), ...confirm(b, a), ...poll(1)],
      [...event, ...move(`failover ${guest} --planned`), 'wait 5s', ...link, ...poll(3)],
    );
  });

const anything: fc.Arbitrary<readonly string[]> = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(poll(1), poll(3), ['cron on pve1 pve2'], ['wait 30s']) },
  { weight: 4, arbitrary: command },
  {
    weight: 4,
    arbitrary: fc
      .oneof(worldly(), trouble(), midway)
      .filter(isPossible)
      .map((step) => [step]),
  },
  { weight: 3, arbitrary: linkFault.map((step) => [step]) },
  { weight: 2, arbitrary: fc.constantFrom(['links well'], ['revive pve1'], ['revive pve2']) },
);

export const mutualSteps: fc.Arbitrary<string[]> = fc
  .tuple(
    opening,
    fc.array(anything, { minLength: 2, maxLength: 14, size: 'max' }),
    fc.option(disturbedMove, { freq: 2 }),
  )
  .map(([first, then, before]) => [...(before ?? []), ...first, ...then.flat()]);
