/** Installs the package from `npm pack` in another directory, and tests what it reads, prints and writes there. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { CHROMIUM, openBrowser } from '../integration/tell/report/browser.ts';
import { installPackage, type Installed } from '../support/e2e/package.ts';
import { GARBLED, openStage, proxwarden, told, type Options, type Ran } from '../support/e2e/stage.ts';
import { freeBase } from '../support/lab/sockets.ts';

const skip = CHROMIUM === undefined ? 'needs Chromium (apt install chromium)' : false;

describe('the installed package', () => {
  const ends: (() => Promise<void> | void)[] = [];
  let installed: Installed;
  const run = (words: readonly string[], options: Options = {}): Promise<Ran> =>
    proxwarden(words, { ...options, bin: installed.bin });
  before(() => {
    installed = installPackage({ after: (end) => ends.push(end) });
  });
  after(async () => {
    for (const end of ends.toReversed()) await end();
  });

  test('keeps non-ASCII characters intact, on the terminal and in each report format', async (t) => {
    const stage = await openStage(t, { command: run });
    await stage.run('check-and-failover');
    const page = join(stage.folder, 'report.html');
    await stage.run('report', '--format', 'html', '--out', page);
    const html = readFileSync(page, 'utf8');
    assert.match(html, /<title>[\w ,]+ – ProxWarden<\/title>/);
    assert.match(html, /<main>[^]*[–→·]/);
    assert.doesNotMatch(html, GARBLED);
    // `proxwarden` itself checks the printed text.
    assert.match((await stage.run('report')).stdout, /[–→’]/);
    for (const words of [['status'], ['doctor']]) await stage.run(...words);
  });

  test('writes an HTML report whose non-ASCII characters are intact in a browser', { skip }, async (t) => {
    const [state, page] = [join(installed.folder, 'state'), join(installed.folder, 'report.html')];
    mkdirSync(state, { mode: 0o700 });
    const inventory = resolve('inventory/example');
    const words = ['report', '--offline', '--format', 'html', '--out', page];
    const ran = await run([...words, '--inventory', inventory, '--state', state]);
    assert.equal(ran.code, 0, ran.stderr);
    const browser = await openBrowser(t);
    await browser.send('Page.enable');
    const loaded = browser.next('Page.loadEventFired');
    await browser.send('Page.navigate', { url: pathToFileURL(page).href });
    await loaded;
    assert.match(String(await browser.evaluate('document.title')), /^no runs yet – ProxWarden$/);
    const text = String(await browser.evaluate('document.body.textContent'));
    assert.match(text, /Downtime[\s\S]*–/);
    assert.doesNotMatch(text, GARBLED);
  });

  test('runs the lab in any directory, using only the instructions that it prints', async () => {
    const cwd = join(installed.folder, 'anywhere');
    mkdirSync(cwd);
    const type = (words: string[], env: Readonly<Record<string, string>> = {}): Promise<Ran> =>
      run(words, { cwd, env });
    try {
      const up = await type([
        'lab',
        'up',
        '--background',
        '--speed',
        '20',
        '--port-base',
        String(await freeBase()),
      ]);
      assert.equal(up.code, 0, told(up));
      const [, inventory = ''] = /^ +export PROXWARDEN_INVENTORY=(\/\S+)$/m.exec(up.stdout) ?? [];
      const env = { PROXWARDEN_INVENTORY: inventory };
      const token = /^ +token +(\S+)$/m.exec(up.stdout)?.[1] ?? '';
      assert.match(readFileSync(token, 'utf8'), /^lab@pve!proxwarden=/);
      const check = await type(['check'], env);
      assert.equal(check.code, 0, told(check));
      assert.match(check.stdout, /^dns +protect +healthy/m);
      for (const words of [['lab', 'status'], ['validate'], ['lab', 'kill', 'pve3'], ['lab', 'down']]) {
        const ran = await type(words, env);
        assert.equal(ran.code, 0, told(ran));
      }
    } finally {
      await type(['lab', 'down']);
    }
  });

  test('reads no locale file or package.json at startup', async () => {
    const work = join(installed.folder, 'work');
    mkdirSync(work);
    // A program that reads one of these pipes blocks forever.
    mkdirSync(join(installed.root, 'locales'));
    for (const pipe of [
      join(installed.root, 'locales', 'en.json'),
      join(installed.root, 'locales', 'de.json'),
      join(work, 'package.json'),
    ])
      assert.equal(spawnSync('mkfifo', [pipe]).status, 0);
    // Node itself searches the working directory for the --require files that monitor these tests.
    const env = { LANG: 'de_DE.UTF-8', LC_ALL: 'de_DE.UTF-8', NODE_OPTIONS: undefined };
    const options = { cwd: work, env, limitMs: 20_000 };
    assert.match((await run(['--help'], options)).stdout, /^proxwarden <command> \[flags\]\n/);
    const refused = await run(['check-and-failover', '--inventory', join(work, 'none')], options);
    assert.deepEqual([refused.code, refused.signal], [2, null], refused.stderr);
  });

  test('contains the license of every bundled package', () => {
    const text = readFileSync(join(installed.root, 'dist', 'THIRD-PARTY-LICENSES.txt'), 'utf8');
    const heads = text.split(`\n${'-'.repeat(80)}\n\n`);
    assert.ok(heads.length > 50);
    for (const part of heads) assert.match(part, /copyright|permission|public domain/i, part.slice(0, 200));
    assert.match(text, /^chalk, embedded in zx\n\nMIT License/m);
    assert.match(text, /^llhttp, embedded in undici\n\n.*\n\nCopyright Fedor Indutny/m);
    const sources = ['lib', 'scripts'].flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((name) => name.endsWith('.ts') && !/^(dev|package)\//.test(name))
        .map((name) => readFileSync(join(folder, name), 'utf8')),
    );
    const imported = sources.flatMap((source) =>
      [...source.matchAll(/^import (?!type\b).*from '([a-z][^':]*)';$|\bimport\('([a-z][^':]*)'\)/gm)].map(
        ([, name, late = '']) => (name ?? late).replace(/\/.*/, ''),
      ),
    );
    assert.ok(imported.includes('undici') && imported.includes('yargs'));
    for (const name of new Set(imported))
      assert.match(text, new RegExp(`^${name} \\d+\\.\\d+\\.\\d+ \\(`, 'm'));
  });
});
