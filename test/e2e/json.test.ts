/** Tests `--json`: every command prints only JSON on both streams, and adds an ISO form of each timestamp. */

import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { COMMANDS } from '../../scripts/commands.ts';
import { inProcess, openInside } from '../support/e2e/in-process.ts';
import { told, type Ran, type Stage } from '../support/e2e/stage.ts';

/** Numbers in this range are treated as timestamps. */
const [FIRST, LAST] = [Date.parse('2015-01-01'), Date.parse('2060-01-01')];

/** Asserts that every timestamp has an ISO 8601 sibling with the same value. */
function assertDated(value: unknown, path: string): void {
  if (typeof value !== 'object' || value === null) return;
  const entries: [string, unknown][] = Object.entries(value);
  for (const [key, one] of entries) {
    if (typeof one === 'number' && one > FIRST && one < LAST)
      assert.equal(
        new Map(entries).get(`${key}Iso`),
        new Date(one).toISOString(),
        `${path}.${key} has no ${key}Iso beside it`,
      );
    assertDated(one, `${path}.${key}`);
  }
}

function assertJson(ran: Ran, words: string): void {
  if (ran.stdout !== '') assertDated(JSON.parse(ran.stdout), words);
  for (const line of ran.stderr.split('\n').filter((one) => one !== '')) {
    assert.match(line, /^\{"/, `${words}: a line is not JSON: ${told(ran)}`);
    assertDated(JSON.parse(line), words);
  }
}

describe('--json', () => {
  let stage: Stage;
  const ends: (() => Promise<void> | void)[] = [];
  before(async () => {
    stage = await openInside({ after: (end) => void ends.push(end) }, { speed: 20 });
  });
  test.after(async () => {
    for (const end of ends) await end();
  });

  test('results, warnings and progress are JSON', async () => {
    for (const [words, code] of [
      ['check-and-failover', 0],
      ['check', 0],
      ['backup db', 0],
      ['backup list db', 0],
      ['failover db --planned --to pve3 --yes', 0],
      ['failover db --planned --dry-run', 3],
      ['pause --for 1h --reason test', 0],
      ['check-and-failover', 0],
      ['unpause', 0],
      ['maintenance wiki --for 2h', 0],
      ['maintenance list', 0],
      ['maintenance end wiki', 0],
      ['decide', 0],
      ['status', 0],
      ['history', 0],
      ['report', 0],
      ['doctor', 0],
      ['audit', 0],
      ['drift', 3],
      ['reconcile --disks', 0],
      ['cleanup db --dry-run', 4],
      ['fence status', 0],
      ['validate', 0],
      ['failback db --dry-run', 3],
    ] as const) {
      const ran = await stage.run(...words.split(' '), '--json');
      assertJson(ran, words);
      assert.equal(ran.code, code, `${words}: ${told(ran)}`);
      assert.notEqual(ran.stdout, '', words);
    }
  });

  test('every command prints an error as one line on stderr, with the exit code', async () => {
    const named = { failover: 'x', failback: 'x', restore: 'x', cleanup: 'x', forget: 'x', fence: 'status' };
    const more: Readonly<Record<string, string>> = { ...named, notify: 'status', ack: 'x', lab: 'status' };
    for (const name of Object.keys(COMMANDS)) {
      for (const words of [
        [name, '--no-such-flag', '--json'],
        ...(['demo', 'completion', 'install', 'uninstall', 'init'].includes(name)
          ? []
          : [
              [
                name,
                ...(more[name]?.split(' ') ?? []),
                '--json',
                '--inventory',
                '/nowhere',
                '--state',
                '/dev/null',
              ],
            ]),
      ]) {
        const ran = await inProcess(words);
        const said = told(ran);
        assert.match(
          ran.stderr,
          /^\{"kind":"error","exitCode":\d+,"message":".+\}\n$/,
          `${words.join(' ')}: ${said}`,
        );
        assert.equal(ran.stderr.includes(`"exitCode":${ran.code},`), true, said);
        assert.equal(ran.stdout, '', said);
      }
    }
  });
});
