/** The comparison's judge of loud and contradictory messages. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MINUTE_MS } from '../../lib/util/units.ts';
import { faultsOf, figuresOf, noiseOf, type Noise } from '../compare/noise.ts';
import type { Change, Message } from '../compare/transcript.ts';

const [ACK, MOVE, CALM] = [
  '→ Run `proxwarden ack web`.',
  '→ Run `proxwarden failover web`.',
  'Nothing to do.',
];

function said(minute: number, sent: string, more: Partial<Message> = {}): Message {
  return { at: minute * MINUTE_MS, title: 'web is down', sent, instance: '', off: [], ...more };
}

function then(minute: number, kind: Change['kind'], subject = ''): Change {
  return { at: minute * MINUTE_MS, kind, subject };
}

function judged(messages: Message[], ...changes: Change[]): Noise {
  const start = [then(0, 'an outage begins'), then(0, 'a guest fails', 'web')];
  return noiseOf({ guests: ['web', 'wiki'], messages, changes: [...start, ...changes] });
}

const NODE = { title: 'pve1 is down, with its guest web', off: ['pve1'] };

for (const [what, faults, noise] of [
  ['another step after a minute', 1, judged([said(3, ACK), said(4, MOVE)])],
  ['another step after two minutes', 0, judged([said(3, ACK), said(5, MOVE)])],
  ['the same step with other figures', 0, judged([said(3, '→ Free 2 GB.'), said(4, '→ Free 3 GB.')])],
  ["another instance's step", 0, judged([said(3, ACK), said(4, MOVE, { instance: 'pve2' })])],
  ["another guest's step", 0, judged([said(3, ACK), said(4, '→ Start it.', { title: 'wiki is down' })])],
  ['the step of a node that has failed', 0, judged([said(3, ACK, { off: ['pve1'] }), said(4, MOVE, NODE)])],
  ['two steps for one failed node', 1, judged([said(3, ACK, NODE), said(4, MOVE, NODE)])],
  ['calm during a retry', 1, judged([said(3, ACK), said(6, CALM), said(9, ACK)])],
  ['calm after a repair', 0, judged([said(3, ACK), said(6, CALM), said(9, MOVE)], then(5, 'a trouble ends'))],
  [
    'calm before a repair',
    1,
    judged([said(3, ACK), said(6, CALM), said(9, MOVE)], then(7, 'a trouble ends')),
  ],
  ['an all-clear', 0, judged([said(3, ACK), said(6, CALM), said(9, ACK)], then(5, 'a guest serves', 'web'))],
] as const)
  test(`${what}: ${faults} faults`, () => assert.equal(faultsOf(noise).length, faults));

test("an outage's messages count until the next outage or the failback", () => {
  const messages = [1, 2, 11, 21].map((minute) => said(minute, CALM));
  const { counts } = judged(messages, then(10, 'an outage begins'), then(20, 'the failback begins'));
  assert.deepEqual(counts, [2, 1]);
});

test('the averages bind from 150 stories on, and scale with their number', () => {
  const missed = (stories: number, loud: number, usual: number): boolean[] => {
    const noises = Array.from({ length: stories }, (_, n) => ({
      ...judged([]),
      counts: [n < loud ? 7 : usual],
    }));
    return figuresOf(noises).map(({ isMissed }) => isMissed);
  };
  assert.deepEqual(missed(300, 10, 3), [false, false, false, false]);
  assert.deepEqual(missed(300, 11, 3), [false, false, false, true]);
  assert.deepEqual(missed(150, 0, 4), [true, false, false, false]);
  assert.deepEqual(missed(20, 5, 4), [false, false, false, false]);
});
