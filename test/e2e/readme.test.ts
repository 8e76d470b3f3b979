/** Enters the README's four uses line by line, in a git repository that has the lab's inventory. */

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchFolder } from '../scratch.ts';
import { proxwarden, told } from '../support/e2e/stage.ts';
import { freeBase } from '../support/lab/sockets.ts';

/** What the README's comments promise, by the start of the command. */
const RESULTS: Readonly<Record<string, RegExp>> = {
  zx: /^db +protect +healthy/m,
  'check db --count': /unhealthy +1 of 3/,
  'failover db --plan ': /db is running on pve1/,
  'check-and-failover': /5 of 5 guests healthy/,
  status: /^db .*pve1/m,
  restore: /CT 901/,
  validate: /gains protection\nwiki/,
  'failover web --plan ': /web is running on pve3/,
  'lab down': /the lab is down/,
};

/** The commands of a line, which may be a list or a `for` loop. */
function simpleCommands(line: string): string[] {
  const [, rounds = '1', body = line] = /^for i in (.*?); do (.*); done$/.exec(line) ?? [];
  return rounds.split(' ').flatMap(() => body.split(/; | && /));
}

test('the four uses of the README work in the lab', async (t) => {
  const cwd = scratchFolder('readme');
  t.after(async () => {
    await proxwarden(['lab', 'down'], { cwd });
    rmSync(cwd, { recursive: true, force: true });
  });
  const section = /^## Four uses$.*?^## /ms.exec(readFileSync('README.md', 'utf8'))?.[0] ?? '';
  const lines = [...section.matchAll(/```sh\n(.*?)\n```/gs)].flatMap(([, block = '']) => block.split('\n'));
  // Other tests use the default ports.
  const portBase = String(await freeBase());
  const env: Record<string, string> = {};
  const outputs: (readonly [command: string, output: string])[] = [];

  const enter = async (command: string): Promise<void> => {
    const plan = /--plan (\w+)/.exec(outputs.at(-1)?.[1] ?? '')?.[1] ?? '';
    const words = [...command.replace(' ID', ` ${plan}`).matchAll(/"(.*?)"|\S+/g)].map(
      ([word, quoted]) => quoted ?? word,
    );
    if (command.startsWith('lab up')) words.push('--port-base', portBase, '--speed', '20');
    const ran = await proxwarden(words, { cwd, env, limitMs: 180_000 });
    assert.equal(
      ran.code,
      /--for|--against|--dry-run|--count|^decide/.test(command) ? 3 : 0,
      `${command}: ${told(ran)}`,
    );
    outputs.push([command, ran.stdout + ran.stderr]);
    if (outputs.length === 1)
      execSync(
        "git init -q && git add . ':!*/.lab/*' && git -c user.name=test -c user.email=test@example.org commit -qm lab",
        { cwd },
      );
  };

  for (const line of lines) assert.ok(line.length <= 80, line);
  for (const line of lines.flatMap(simpleCommands)) {
    const [, name, value = ''] = /^export (\w+)=(\S+)$/.exec(line) ?? [];
    // e2e/steps-script tests that `npm run` passes its arguments on.
    const command = /^(?:npx proxwarden|npm run) ([^#]+)/.exec(line)?.[1]?.replace(' -- ', ' ');
    if (name !== undefined) env[name] = value;
    else if (line.includes('npx zx')) {
      // The scripts are in this clone.
      const inventory = join(cwd, env['PROXWARDEN_INVENTORY'] ?? '');
      outputs.push([
        'zx',
        execSync(line, { env: { ...process.env, PROXWARDEN_INVENTORY: inventory }, encoding: 'utf8' }),
      ]);
    } else if (command === undefined) execSync(line, { cwd });
    else await enter(command.trim());
  }
  for (const [start, result] of Object.entries(RESULTS))
    assert.match(outputs.find(([command]) => command.startsWith(start))?.[1] ?? '', result, start);
});
