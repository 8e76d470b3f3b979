import assert from 'node:assert/strict';
import { test } from 'node:test';
import { consumeReplies, DECISION_VALID_MS, hashOf } from '../../../lib/features/phone/decide/codes.ts';
import { isGeneratedName, siblingUrl } from '../../../lib/features/phone/model/channel.ts';
import type { Choice, Questions } from '../../../lib/features/phone/model/questions.ts';
import { notify } from '../../../lib/inventory/schema/notify.ts';
import { fc } from '../../seeded.ts';

const NOW = 1_000_000_000;
const [CYCLE, MOVE] = ['a1'.repeat(16), 'b2'.repeat(16)];

function openQuestion(): Questions {
  const code = (text: string, choice: Choice) => ({
    hash: hashOf(text),
    choice,
    place: 'home/pve1',
    outage: '1',
    inventory: 'x',
    target: 'phone',
    offeredAt: NOW,
  });
  const codes = [
    code(CYCLE, { kind: 'power-cycle' }),
    code(MOVE, { kind: 'failover', basis: 'fence', moves: [] }),
  ];
  return { version: 1, codes, replyTopics: {}, requests: [] };
}

test('a reply without a valid code changes nothing', () => {
  const near = fc.string({ minLength: 1 }).map((text) => `${MOVE}${text}`);
  const replies = fc.array(fc.oneof(fc.string({ unit: 'binary' }), near, fc.constant(hashOf(MOVE))));
  fc.assert(
    fc.property(replies, (texts) => {
      const questions = openQuestion();
      consumeReplies(questions, { target: 'phone', replies: texts, now: NOW });
      assert.deepEqual(questions, openQuestion());
    }),
  );
});

test('a code counts once, for ten minutes, and on its own target', () => {
  for (const [target, now] of [
    ['phone', NOW + DECISION_VALID_MS],
    ['phone', NOW - 3_600_000],
    ['other', NOW],
  ] as const)
    assert.deepEqual(consumeReplies(openQuestion(), { target, replies: [MOVE], now }).accepted, []);
  const questions = openQuestion();
  const { accepted } = consumeReplies(questions, {
    target: 'phone',
    replies: [MOVE, MOVE, CYCLE],
    now: NOW + 1,
  });
  assert.deepEqual([accepted.map(({ choice }) => choice.kind), questions.codes], [['failover'], []]);
});

test('a topic with buttons is a secret, and its name cannot be guessed', () => {
  const isValid = (target: object): boolean => notify.safeParse({ to: [target] }).success;
  assert.ok(isValid({ ntfy: { url: 'env:URL', confirm: true } }));
  assert.ok(!isValid({ ntfy: { url: 'https://ntfy.invalid/topic', confirm: true } }));
  assert.ok(!isValid({ ntfy: { url: 'env:URL', confirm: true }, when: ['down'] }));
  const names = [
    'alerts',
    'my-very-long-homelab-alert-topic',
    '1'.repeat(40),
    'pw-5f1c9a7e3b8d40269c7e1a3f5b9d8042',
  ];
  assert.deepEqual(
    names.map((name) => isGeneratedName(`https://ntfy.invalid/${name}`)),
    [false, false, false, true],
  );
});

test('the address of a button has no credentials', () => {
  assert.equal(
    siblingUrl('https://me:pw@ntfy.invalid/push/alerts/?auth=abc', 'reply'),
    'https://ntfy.invalid/push/reply',
  );
});

test('a press during another request for that node is returned, so that it gets an answer', () => {
  const questions = openQuestion();
  consumeReplies(questions, { target: 'phone', replies: [MOVE], now: NOW });
  questions.codes = openQuestion().codes;
  const { accepted, refused } = consumeReplies(questions, { target: 'phone', replies: [CYCLE], now: NOW });
  assert.deepEqual([accepted, refused.map(({ choice }) => choice.kind)], [[], ['power-cycle']]);
});
