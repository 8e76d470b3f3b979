/** The clock of a ProxWarden host is set back, while the nodes' clocks stay right. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const AUTO = { failover: 'auto: true' };
const CONFIRMED = 'run failover --node pve1 --confirm-off pve1';
const forgetMails: StoryStep = ({ mails }) => void mails.splice(0);

/** Since `forgetMails`, that node has had one alert with its step, and nothing has called the outage over. */
function isAlerted(node: string): StoryStep {
  return ({ mails }) => {
    const texts = mails.map(({ subject, text }) => `${subject}\n${text}`);
    // The warning about the clock repeats the open step, unless it arrives together with the alert.
    const [alert, ...repeats] = texts.filter((text) => text.includes(`failover --node ${node}`));
    assert.ok(
      alert !== undefined && repeats.every((text) => /^Also: [^]*clock/m.test(text)),
      texts.join('\n'),
    );
    assert.doesNotMatch(texts.join('\n'), /Earlier|Resolved|This is over/);
    assert.ok(texts.length <= 2, texts.join('\n'));
  };
}

for (const back of ['clock -20m', 'clock -3d']) {
  for (const [when, steps] of [
    ['before the alert', ['kill pve1', back]],
    ['after the alert', ['kill pve1', 'cron 6', back]],
    ['while the alert is queued', ['kill pve1', 'at 10.0.0.25:25 refused', 'cron 6', back]],
  ] as const)
    test(`${back} ${when}: a failed node gets one alert, and no all-clear`, () =>
      playHome({}, ['cron 2', ...steps, 'cron', 'at 10.0.0.25:25 lab', 'cron 25', isAlerted('pve1')]));

  test(`${back}: the node's return still gets its all-clear`, () =>
    playHome({}, [
      'cron 2',
      'kill pve1',
      'cron 6',
      back,
      'cron',
      'revive pve1',
      'cron 6',
      'expect mail /Resolved/',
    ]));
}

test('a failover from before does not answer the alert about the next failed node', () =>
  playHome({}, [
    'cron 2',
    'run failover web --planned --to pve2',
    'cron 2',
    'kill pve2',
    'clock -20m',
    forgetMails,
    'cron 10',
    isAlerted('pve2'),
  ]));

for (const [when, steps] of [
  ['after some polls', ['cron 6', 'run status', 'expect said /pve1 +offline/', CONFIRMED]],
  ['before any poll', ['wait 3m', CONFIRMED]],
  ['that a later run uses', ['wait 3m', 'run fence confirm pve1', 'cron 6']],
] as const)
  test(`a confirmation ${when} is valid`, () =>
    playHome(AUTO, ['cron 2', 'kill pve1', 'clock -20m', ...steps, 'expect running web on pve2']));

const PAUSED = ['cron 2', 'run pause', 'kill pve1', 'cron 4', 'run fence confirm pve1'];
const BACK = ['revive pve1', 'cron 6', 'run unpause', 'cron 2', 'cut pve1'];

for (const [what, steps] of [
  ['a sign of life has voided', [...PAUSED, ...BACK, 'clock -14m']],
  ['a sign of life follows', [...PAUSED, 'clock -14m', ...BACK]],
  ['has expired', [...PAUSED, 'wait 2h', 'cron', 'clock -2h', 'run unpause']],
] as const)
  test(`a confirmation that ${what} stays void`, () =>
    playHome(AUTO, [...steps, 'cron 20', 'expect copies web 1']));

test('a correction of a few seconds leaves a confirmation valid', () =>
  playHome(AUTO, [...PAUSED, 'cron', 'clock -20s', 'run unpause', 'cron 6', 'expect running web on pve2']));

test('a pause stays, and ends at its time', () =>
  playHome({}, [
    'run pause --for 10m',
    'cron 2',
    'clock -20m',
    'cron 25',
    (stage) => assert.notEqual(stage.state().paused, null),
    'cron 5',
    (stage) => assert.equal(stage.state().paused, null),
  ]));

test('a clock that was a day ahead repeats no alert', () =>
  playHome({}, [
    'cron 2',
    'break web',
    'cron 8',
    'clock +1d',
    'cron 5',
    'clock -1d',
    forgetMails,
    'cron 30',
    'expect no mail',
  ]));
