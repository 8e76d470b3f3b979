/** Enters the README's four uses line by line, in a shell and with an empty home directory. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { scratchFolder } from '../scratch.ts';
import { COMMAND, WATCHED } from '../support/e2e/stage.ts';
import { freeBase } from '../support/lab/sockets.ts';

/** What the README's comments promise, by a part of the line. */
const RESULTS: Readonly<Record<string, RegExp>> = {
  'proxwarden check\n': /^db +protect +healthy/m,
  'script recover.mjs': /db is running on pve1/,
  'check-and-failover  ': /5 of 5 guests healthy/,
  'status db': /^db .*pve1/m,
  'restore db': /CT 901/,
  validate: /gains protection\nwiki/,
  'failover web --plan ': /web is running on pve3/,
  'lab down && unset': /the lab is down/,
};

/** Prints the changed files, and the guests of the lab. */
const SNAPSHOT = `git status --short; proxwarden lab status --json | grep -B 4 '"state"' | grep -E 'vmid|state'`;

test('the four uses of the README work in the lab, and each block is safe to paste twice', async (t) => {
  const home = scratchFolder('readme');
  const cwd = join(home, 'clone');
  const variables = join(home, 'variables');
  /** Exported variables last until the next line. */
  const enter = (line: string): { readonly code: number | null; readonly output: string } => {
    const script = `. ${variables}\n${line}\ncode=$?; export -p > ${variables}; exit $code`;
    const env = { HOME: home, PATH: `${dirname(process.execPath)}:/usr/bin:/bin`, ...WATCHED };
    const ran = spawnSync('bash', ['-c', script], { cwd, env, encoding: 'utf8', timeout: 180_000 });
    return { code: ran.status, output: ran.stdout + ran.stderr };
  };
  t.after(() => {
    enter('proxwarden lab down');
    rmSync(home, { recursive: true, force: true });
  });

  // A clone after `npm ci`, which the tier `installed` runs. Other tests use the lab's default ports.
  mkdirSync(cwd);
  writeFileSync(variables, '');
  cpSync(dirname(COMMAND), join(cwd, 'dist'), { recursive: true });
  for (const path of ['.gitignore', 'package.json']) cpSync(path, join(cwd, path), { recursive: true });
  const lab = `lab up --background --speed 20 --port-base ${await freeBase()}`;
  const commit = 'git init -q && git add . && git -c user.name=a -c user.email=a@example.org commit -qm lab';
  const cloned = enter(`node ${COMMAND} ${lab} && node ${COMMAND} lab down && ${commit}`);
  assert.equal(cloned.code, 0, cloned.output);

  const readme = readFileSync('README.md', 'utf8');
  const text = /^## Four uses$.*?^## /ms.exec(readme)?.[0] ?? '';
  const outputs: (readonly [line: string, output: string])[] = [];
  for (const [, language, block = ''] of text.matchAll(/```(sh|js)\n(.*?)\n```/gs)) {
    if (language === 'js') {
      writeFileSync(join(cwd, /Save this as `(.*?)`/.exec(text)?.[1] ?? ''), block);
      const stray = enter('(cd ~ && proxwarden validate)');
      assert.equal(stray.code, 2, `the lab's inventory applies outside the clone: ${stray.output}`);
      const lost = enter(`(cd ~ && unset PROXWARDEN_INVENTORY && proxwarden script ${cwd}/recover.mjs)`);
      assert.match(lost.output, /inventory/, 'the script shows the error of its step');
      continue;
    }
    const typed: string[] = [];
    for (const line of block.split('\n')) {
      assert.ok(line.length <= 80, line);
      const plan = /--plan (\w+)/.exec(outputs.at(-1)?.[1] ?? '')?.[1] ?? '';
      typed.push(line.replace(' ID', ` ${plan}`).replace('lab up --background', lab));
      const { code, output } = enter(typed.at(-1) ?? '');
      assert.equal(code, /--for|--against|--dry-run/.test(line) ? 3 : 0, `${line}: ${output}`);
      assert.doesNotMatch(output, /^\{"/m, line);
      outputs.push([`${line}\n`, output]);
    }
    // A block that restarts the lab starts afresh anyway.
    if (block.startsWith('proxwarden lab down')) continue;
    const before = enter(SNAPSHOT).output;
    for (const line of typed) enter(line.replace(/sleep \d+; /, ''));
    assert.equal(enter(SNAPSHOT).output, before, `a second paste has changed something:\n${block}`);
  }
  for (const [part, result] of Object.entries(RESULTS))
    assert.match(outputs.find(([line]) => line.includes(part))?.[1] ?? '', result, part);

  assert.equal(enter('printenv PROXWARDEN_INVENTORY').output, '');

  const elsewhere = enter(`proxwarden ${lab} && cd ~ && proxwarden lab break web`);
  const [, advice = 'false'] = /`(export .*?)`/.exec(elsewhere.output) ?? [];
  assert.equal(enter(`cd ~ && ${advice} && proxwarden lab break web`).code, 0, elsewhere.output);
});
