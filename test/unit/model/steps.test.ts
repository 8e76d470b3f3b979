/** Advised commands are data (invariant 9). */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ACTIONS, proxwarden } from '../../../lib/model/steps/actions.ts';
import { remediesOf } from '../../../lib/model/steps/remedy.ts';
import { StoredAdvice } from '../../../lib/model/steps/stored.ts';
import { toJson } from '../../../lib/tell/formats/json.ts';
import { joinLastSteps, nextSteps } from '../../../lib/tell/progress/group-messages.ts';
import { advice, commandOf, textOf, type Step } from '../../../lib/util/advice.ts';
import { adviceViolations } from '../../support/harness/advice-rule.ts';

/** What the actions that need names get. */
const NAMES: Record<string, string[]> = { adopt: ['web', '101'] };
const WITHOUT_NAME = /^(check-and|doctor|init|install|notify|pause|reconcile|sync|un|validate|fence status)/;

test('the real parser accepts each action and each flag that advice may name', async () => {
  const lines = Object.entries(ACTIONS).flatMap(([action, rule]) => {
    const names = NAMES[action] ?? (WITHOUT_NAME.test(action) ? [] : ['web']);
    const flags = Object.entries<object>('flags' in rule ? rule.flags : {}).map(([name, how]) => ({
      [name]: 'takesValue' in how ? ['101'] : [],
    }));
    return [{}, ...flags].map((each) => textOf({ harm: 'none', action, names, flags: each }));
  });
  assert.deepEqual(await adviceViolations('', lines), []);
  assert.equal((await adviceViolations('', ['`proxwarden failover web --no-such-flag`'])).length, 1);
});

/** A word in backticks with a space after it, or any value. A key of the inventory ends with a colon. */
const COMMAND = /(?:\\`|'[^'`]*`)(?:[a-z][\w-]* |\$\{)/;

/** These quote something else than a step. */
const OTHER_QUOTES = [
  'act/fence/dependent-operations.ts',
  'decide/alerts/alert-targets.ts',
  'tell/formats/markdown.ts',
  'tell/views/inventory-changes.ts',
];

test('the core writes no command in backticks', () => {
  const found = readdirSync('lib', { recursive: true, encoding: 'utf8' })
    .filter((path) => /^(?:model|decide|act|tell)\/.*\.ts$/.test(path))
    .filter((path) =>
      readFileSync(`lib/${path}`, 'utf8')
        .split('\n')
        .some(
          (line) =>
            !/^\s*(?:\/\/|\/?\*)/.test(line) &&
            COMMAND.test(line.replaceAll(/\w's /g, '').replaceAll(/'[^'`]*'/g, '')),
        ),
    );
  assert.deepEqual(found.toSorted(), OTHER_QUOTES);
  for (const line of [
    "'run `pct start 101`'",
    '`run \\`proxwarden ack ${name}\\``',
    '`run \\`${command}\\``',
  ])
    assert.match(line, COMMAND);
});

test('a name from outside stays one word of its command', () => {
  const step = proxwarden('failover', 'web', { backup: "nas:a b'; `reboot`", planned: false, to: undefined });
  assert.equal(textOf(step).split('`').length, 3);
  assert.match(commandOf(step), /^proxwarden failover web --backup 'nas:a b'\\''; /);
});

test('guests share a command, unless one of its flags is for one guest', () => {
  const joined = (stepOf: (name: string) => Step) =>
    joinLastSteps(
      nextSteps(
        ['dns', 'web'].map((name) => ({
          container: name,
          title: '',
          text: '',
          next: advice`wait, or run ${stepOf(name)}`,
        })),
      ),
    ).map((each) => textOf(each));
  assert.deepEqual(
    joined((name) => proxwarden('failover', name, { planned: true })),
    ['wait, or run `proxwarden failover dns web --planned`'],
  );
  assert.deepEqual(
    joined((name) => proxwarden('cleanup', name, { vmid: 101 })),
    ['wait, or run `proxwarden cleanup dns --vmid 101` and `proxwarden cleanup web --vmid 101`'],
  );
});

test('a file keeps the steps, and JSON for programs has their text', () => {
  const next = advice`if you miss no data, run ${proxwarden('cleanup', 'web', { now: true })}`;
  assert.deepEqual(remediesOf(StoredAdvice.parse(JSON.parse(JSON.stringify(next)))), remediesOf(next));
  assert.deepEqual(JSON.parse(toJson({ next, flip: next })), {
    next: textOf(next),
    remedies: [{ kind: 'lose-data', command: 'proxwarden cleanup web --now' }],
    flip: textOf(next),
    remedy: textOf(next),
  });
});
