/** Tests the temporary terminal line that shows what a command is waiting for. It is never written to a pipe. */

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { thisProcess } from '../../lib/state/lock/owner.ts';
import { releaseTicket } from '../../lib/state/lock/tickets.ts';
import { beginWait, stepWaitText, waitText } from '../../lib/util/waits.ts';
import { haveTerminal, talk, type Talk } from '../support/e2e/pty.ts';
import { openStage, told, type Stage } from '../support/e2e/stage.ts';

const CLEAR = '\r\u001B[K';

/** Returns the wait lines, and asserts that each was erased before any other output. */
function waited({ raw }: Talk): string[] {
  const lines = raw.split(CLEAR).filter((part) => part.startsWith('waiting for '));
  for (const line of lines)
    assert.doesNotMatch(line, /[\r\n]/, 'output follows a wait line that was not erased');
  assert.ok(!raw.slice(raw.lastIndexOf(CLEAR)).includes('waiting for'), 'the last wait line was not erased');
  return lines;
}

describe('the wait line', { skip: !haveTerminal && 'needs `script` to create a terminal' }, () => {
  let stage: Stage;
  const ends: (() => Promise<void> | void)[] = [];
  before(async () => {
    stage = await openStage({ after: (end) => void ends.push(end) });
  });
  test.after(async () => {
    for (const end of ends) await end();
  });
  const typed = (words: string[], answers: Parameters<typeof talk>[1] = []): Promise<Talk> =>
    talk([...words, '--inventory', stage.dir, '--state', stage.state], answers, { cwd: stage.folder });

  test('names a node that does not respond', async () => {
    stage.lab.hang('pve1');
    const [seen, piped] = [await typed(['check']), await stage.run('check')];
    stage.lab.unhang('pve1');
    const lines = waited(seen);
    // The oldest request is shown, which is either to the node's own endpoint or through another one.
    for (const seconds of [1, 2])
      assert.match(lines.join(), new RegExp(`for (pve1|127.0.0.1:\\d+) to respond \\(${seconds} s\\)`));
    assert.match(seen.screen, /^dns +protect +healthy/m);
    assert.doesNotMatch(told(piped), /waiting for/);
  });

  test('names the state directory while another run has locked it', async () => {
    const folder = join(stage.state, 'lock');
    mkdirSync(folder, { recursive: true });
    const number = 1 + Math.max(0, ...readdirSync(folder).map(Number));
    symlinkSync(JSON.stringify(thisProcess()), join(folder, String(number).padStart(9, '0')));
    const waiting = /waiting for another run to unlock the state directory \(\d+ s\)/;
    const paused = await typed(['pause', '--for', '1h'], [[waiting, () => releaseTicket(folder, number)]]);
    assert.match(waited(paused)[0] ?? '', waiting);
    assert.equal(paused.code, 0, paused.screen);
  });

  test('shows the cause of other waits first, and omits short waits', async () => {
    const over = [beginWait('dns to respond', 'check'), beginWait('pve1.lan to respond', 'request')];
    assert.equal(waitText(), null);
    over.push(beginWait('the DNS lookup of pve1.lan', 'cause'));
    await sleep(1050);
    const texts = over.toReversed().map((end) => {
      const text = waitText();
      assert.equal(stepWaitText(), text?.includes('DNS') === true ? text : null, 'a step names no request');
      end();
      return text;
    });
    assert.deepEqual(texts, [
      'waiting for the DNS lookup of pve1.lan (1 s)',
      'waiting for pve1.lan to respond (1 s)',
      'waiting for dns to respond (1 s)',
    ]);
    assert.equal(waitText(), null);
  });
});
