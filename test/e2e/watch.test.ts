/** Tests `status --watch` on real terminals: it fits any size, and restores the terminal afterwards. */

import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { openState } from '../../lib/state/store.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { haveTerminal, resize, talk, type Answer, type Talk } from '../support/e2e/pty.ts';
import { proxwarden, told } from '../support/e2e/stage.ts';
import { tempFolder } from '../support/observe/probe-helpers.ts';

const INVENTORY = resolve('inventory/example');
const [ENTER, LEAVE] = ['\u001B[?1049h', '\u001B[?1049l'];

/** The screens that were drawn, each as lines. */
function frames({ raw }: Talk): string[][] {
  const drawn = raw.slice(raw.indexOf(ENTER), raw.lastIndexOf(LEAVE)).split('\u001B[H').slice(1);
  // oxlint-disable-next-line no-control-regex
  return drawn.map((one) => one.replaceAll(/\u001B\[[0-9;?]*[A-Za-z]/g, '').split('\r\n'));
}

describe('status --watch', { skip: !haveTerminal && 'needs `script` to create a terminal' }, () => {
  async function watched(t: TestContext, ...answers: [RegExp, Answer][]): Promise<Talk> {
    const state = tempFolder(t);
    await openState(state, { clock: systemClock }).update(
      (s) => void (s.lastRunAt = systemClock.now() - 12 * 60_000),
    );
    const words = ['status', '--watch', '--inventory', INVENTORY, '--state', state];
    const seen = await talk(words, answers, { cwd: state });
    assert.ok(seen.raw.trimEnd().endsWith(LEAVE), 'something was written after the screen was left');
    assert.equal(seen.code, 0, seen.screen);
    return seen;
  }

  test('fits a resized terminal, scrolls, and warns that no run is polling', async (t) => {
    const seen = await watched(
      t,
      [/q: quit/, (pid) => resize(pid, { columns: 40, rows: 10 })],
      [/lines 1 to/, 'j'],
      [/lines 2 to/, 'q'],
    );
    const all = frames(seen);
    const [first, last] = [all[0] ?? [], all.at(-1) ?? []];
    assert.equal(first.length, 50);
    assert.match(first[0] ?? '', /^No guest is known to be protected; the last run was 12 min/);
    assert.match(first[1] ?? '', /^warning: this status is outdated because the last run was 12 min/);
    assert.equal(last.length, 10);
    for (const line of last) assert.ok(line.length <= 40, line);
  });

  test('Ctrl-C and SIGTERM end it as q does', async (t) => {
    await watched(t, [/q: quit/, '\u0003']);
    await watched(t, [/q: quit/, (pid) => void process.kill(pid, 'SIGTERM')]);
  });

  test('suggests another command when there is no terminal', async () => {
    const ran = await proxwarden(['status', '--watch', '--inventory', INVENTORY]);
    assert.equal(ran.code, 2, told(ran));
    assert.match(
      ran.stderr,
      /^proxwarden: --watch needs a terminal\n {2}→ in scripts, use `proxwarden status --json`\n$/,
    );
  });
});
