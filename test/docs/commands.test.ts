/**
 * Runs every command line of the pages that a newcomer reads: in a lab, in the order of reading, with names in place of the
 * words in capitals.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { commandLines } from './command-lines.ts';
import { carryOut } from '../scenarios/harness/steps.ts';
import { openStage } from './runbook.ts';

/** In the order in which one reads them. */
const PAGES = ['README.md', '.github/SETUP.md', 'scripts/README.md', 'lib/README.md', '.github/RUNBOOK.md'];

/** Commands that change the machine itself. They have tests of their own. */
const ELSEWHERE: Readonly<Record<string, string>> = {
  lab: 'e2e/lab-and-demo: real processes and sockets',
  init: 'e2e/init: asks, and looks at certificates',
  doctor: 'e2e/doctor: looks at certificates',
  report: 'e2e/doctor: looks as doctor does; scenarios/report without a look',
  install: 'install: writes for cron and systemd',
  uninstall: 'install: writes for cron and systemd',
};

/** Values for the words that a reader replaces. */
const WORDS: Readonly<Record<string, string>> = { NAME: 'db', NODE: 'pve1', ID: 'OP' };

/** Commands that rightly refuse in a healthy world. */
const REFUSED: Readonly<Record<string, RegExp>> = {
  'forget db': /is in the inventory/,
  'failover db --resume OP': /has ended: done/,
  'fence off pve1 --yes pve1': /names nothing that could switch pve1/,
  'fence on pve1 --yes pve1': /names nothing that could switch pve1/,
  'notify test': /names nobody to be told/,
  'rehearse pve1': /only while a person sits at the terminal/,
  'rehearse pve1 --dry-run': /pve1 has no fence that cuts its power/,
};

test('every command line of the README and the pages behind it does what it should in a lab, or is refused for a good reason', async () => {
  const text = PAGES.map((page) => readFileSync(page, 'utf8'))
    .join('\n')
    // These blocks are made by doctor, from other labs (doctor/readme-table), and by the runbook's own test.
    .replaceAll(/<!-- made by[\s\S]*?<!-- end -->|```console[\s\S]*?```/g, '');
  const { stage, shown } = openStage();
  const done: string[] = [];
  const skipped: string[] = [];
  try {
    for (let n = 0; n < 2; n += 1) await stage.cron([]);
    for (const line of commandLines(text)) {
      const words = (line.match(/"[^"]*"|\S+/g) ?? []).map((word) => WORDS[word] ?? word.replaceAll('"', ''));
      const [command = ''] = words;
      // The page's events happen in this lab, too.
      if (command === 'lab' && ['kill', 'revive'].includes(words[1] ?? '')) {
        await carryOut(stage, words.slice(1, 3).join(' '));
        await carryOut(stage, 'wait 60s');
      }
      if (command === 'help' || Object.hasOwn(ELSEWHERE, command)) {
        skipped.push(command);
        continue;
      }
      shown.length = 0;
      await stage.command(
        words.map((word) => (word === 'OP' ? (stage.machines.lastOperation(stage.who) ?? '') : word)),
      );
      const said = shown.flatMap(({ lines }) => lines).join('\n');
      const refusal = REFUSED[words.join(' ')];
      if (refusal === undefined)
        assert.ok([0, 3, 4, 5].includes(stage.exit ?? -1), `${line}: exit ${stage.exit}: ${said}`);
      else assert.match(said, refusal, line);
      stage.check();
      done.push(command);
    }
  } finally {
    stage.close();
  }
  assert.ok(done.length > 20, done.join());
  for (const command of Object.keys(ELSEWHERE))
    assert.ok(skipped.includes(command), `${command} is on none of the pages any more`);
});
