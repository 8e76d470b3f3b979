/** Runs the command lines of each page of the manual in a lab, in order, with names in place of the placeholders. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { carryOut } from '../../scenarios/harness/steps.ts';
import { commandLines } from './command-lines.ts';
import { openStage } from './transcripts.ts';

/** The generated list of keys only mentions commands by name. e2e/readme runs the README. */
const PAGES = readdirSync('docs', { recursive: true, encoding: 'utf8' }).flatMap((file) =>
  file.endsWith('.md') && file !== 'reference/inventory-keys.md' ? `docs/${file}` : [],
);

/** Commands that need real sockets or change the machine, each with the test that covers it. */
const TESTED_ELSEWHERE: Readonly<Record<string, string>> = {
  help: 'e2e/cli',
  script: 'e2e/steps-script',
  lab: 'e2e/lab-and-demo',
  init: 'e2e/init',
  doctor: 'e2e/doctor',
  report: 'e2e/doctor',
  sync: 'e2e/sync',
  workflows: 'integration/ci',
  ci: 'integration/ci',
  install: 'security/install',
  uninstall: 'security/install',
};

/** Values for the placeholders. */
const WORDS: Readonly<Record<string, string>> = { NAME: 'db', NODE: 'pve1', ID: 'OP', VMID: '103' };

/** Command lines that must be refused in this lab, with the reason. */
const REFUSED: Readonly<Record<string, RegExp>> = {
  'forget db': /is still in the inventory/,
  'failover db --resume OP': /has already ended \(done\)/,
  'fence off pve1 --yes pve1': /has no fence device that can switch its power/,
  'fence on pve1 --yes pve1': /has no fence device that can switch its power/,
  // These ask at a terminal.
  'fence off pve1': /--yes pve1/,
  'fence on pve1': /--yes pve1/,
  'notify test': /has no notification targets/,
  'notify status': /has no notification targets/,
  'status --watch': /needs a terminal/,
  'validate --against origin/main': /neither a directory nor a git revision/,
  'rehearse pve1': /terminal/,
  'rehearse pve1 --dry-run': /pve1 has no fence/,
};

/** The page's command lines. Generated blocks come from other labs, and have their own tests. */
function linesOf(page: string): string[] {
  const text = readFileSync(page, 'utf8');
  return commandLines(text.replaceAll(/<!-- made by[\s\S]*?<!-- end -->|```console[\s\S]*?```/g, ''));
}

test('the manual shows the commands that are tested elsewhere, and more than 60 others', () => {
  const commands = PAGES.flatMap(linesOf).map((line) => line.split(' ')[0] ?? '');
  assert.ok(commands.filter((command) => !Object.hasOwn(TESTED_ELSEWHERE, command)).length > 60);
  for (const command of Object.keys(TESTED_ELSEWHERE)) assert.ok(commands.includes(command), command);
});

for (const page of PAGES.filter((candidate) => linesOf(candidate).length > 0))
  test(`${page}: every command line works in a lab, or is refused for the expected reason`, async () => {
    const { stage, shown } = openStage();
    try {
      for (const step of ['cron 2', 'run backup db']) await carryOut(stage, step);
      for (const line of linesOf(page)) {
        const words = (line.match(/"[^"]*"|\S+/g) ?? []).map(
          (word) => WORDS[word] ?? word.replaceAll('"', ''),
        );
        const [command = ''] = words;
        // The page's faults happen in this lab, too.
        if (command === 'lab' && ['kill', 'revive'].includes(words[1] ?? '')) {
          await carryOut(stage, words.slice(1, 3).join(' '));
          await carryOut(stage, 'wait 60s');
        }
        if (Object.hasOwn(TESTED_ELSEWHERE, command)) continue;
        shown.length = 0;
        const latest = new Map([
          ['OP', stage.machines.lastOperation(stage.who) ?? ''],
          ['VOLID', stage.backup(103, 1)],
        ]);
        await stage.command(words.map((word) => latest.get(word) ?? word));
        const output = shown.flatMap(({ lines }) => lines).join('\n');
        const refusal = REFUSED[words.join(' ')];
        if (refusal === undefined)
          assert.ok([0, 3, 4, 5].includes(stage.exit ?? -1), `${line}: exit ${stage.exit}: ${output}`);
        else assert.match(output, refusal, `${line}: ${output}`);
        stage.check();
      }
    } finally {
      stage.close();
    }
  });
