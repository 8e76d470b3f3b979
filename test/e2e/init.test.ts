/** Tests `init` against a lab, with flags and interactively. Its decisions are tested in test/integration/cli/init.test.ts. */

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { before, after, describe, test } from 'node:test';
import { loadInventory } from '../../lib/inventory/load.ts';
import { inProcess } from '../support/e2e/in-process.ts';
import { haveTerminal, talk } from '../support/e2e/pty.ts';
import { assertRefused, told } from '../support/e2e/stage.ts';
import { initStage, type InitStage } from './init-stage.ts';

describe('init', { concurrency: 3 }, () => {
  let stage: InitStage;
  let endpoints: string[];
  let pin: string;
  let token: string;
  const ends: (() => Promise<void> | void)[] = [];

  before(async () => {
    stage = await initStage({ after: (end) => void ends.push(end) });
    endpoints = [6, 16, 26].map((offset) => `https://127.0.0.1:${stage.portBase + offset}`);
    pin = new X509Certificate(readFileSync(join(stage.dir, '.lab', 'ca.pem'))).fingerprint256;
    token = `file:${join(stage.dir, '.lab', 'token')}`;
  });
  after(async () => {
    for (const end of ends) await end();
  });

  /** Creates an empty inventory directory. */
  function folder(name: string): string {
    const dir = join(stage.folder, name);
    mkdirSync(dir);
    return dir;
  }

  test('with flags, writes an inventory that passes validate and check, and never overwrites it', async () => {
    const dir = folder('by-flags');
    const words = [
      'init',
      '--endpoint',
      ...endpoints,
      '--token',
      token,
      '--fingerprint',
      pin,
      '--output',
      dir,
    ];
    const options = { cwd: stage.folder };
    const ran = await inProcess(words, options);
    assert.equal(ran.code, 0, told(ran));
    assert.match(ran.stdout, /^wrote by-flags\/home\.yaml: 3 nodes, 7 guests \(2 off\), 2 left out\n/);
    assert.match(
      ran.stdout,
      /\nnext: check \d+ comments marked REVIEW in the file, then run `proxwarden doctor --inventory by-flags`/,
    );
    assert.deepEqual(readdirSync(dir), ['home.yaml', 'schema.json']);
    assert.equal(
      readFileSync(join(dir, 'schema.json'), 'utf8'),
      (await inProcess(['validate', '--schema'])).stdout,
    );
    const text = readFileSync(join(dir, 'home.yaml'), 'utf8');

    const validated = await inProcess(['validate', '--inventory', dir], options);
    assert.deepEqual([validated.code, validated.stderr], [0, ''], told(validated));
    const state = join(stage.folder, 'by-flags-state');
    const names = ['web', 'db', 'mqtt', 'web-108'];
    const checked = await inProcess(['check', ...names, '--inventory', dir, '--state', state], options);
    assert.equal(checked.code, 0, told(checked));
    assert.equal(checked.stdout.match(/ healthy /g)?.length, 4, told(checked));

    assertRefused(
      await inProcess(words, options),
      2,
      /found no new guest to add in home; nothing was written/,
    );
    assert.equal(readFileSync(join(dir, 'home.yaml'), 'utf8'), text);
  });

  test('without a terminal, lists all missing flags at once', async () => {
    const ran = await inProcess(['init', '--output', folder('nothing')]);
    assertRefused(
      ran,
      2,
      /--endpoint .*; --password-file .* --token .*; --fingerprint SHA256, --ca FILE or --system-roots/,
    );
  });

  test('on a terminal, shows the fingerprint, hides the secret and stores it with mode 600', async (t) => {
    if (!haveTerminal) return t.skip('needs `script` to create a terminal');
    const dir = folder('asked');
    const file = join(stage.folder, 'secrets', 'home.token');
    const literal = `lab@pve!proxwarden=${stage.secret}`;
    const { screen, code } = await talk(
      ['init', '--output', dir, '--auto'],
      [
        [/Address of one node/, 'not an address!'],
        [/Invalid address[^]*Address of one node/, `${endpoints[0]}/#v1:0:18:4`],
        [/Does the fingerprint match\? \[yes\/no\]/, 'yes'],
        [/Password of root@pam, or an API token \(not shown\)/, 'a typing error'],
        [
          /rejected the password of root@pam[^]*or an API token/,
          stage.secret.replace(/.$/, (last) => (last === '0' ? '1' : '0')),
        ],
        [/You entered a token secret\. Token ID: \[proxwarden@pve!cli\]/, 'lab@pve!proxwarden'],
        [/rejects the token[^]*or an API token/, stage.secret],
        [/You entered a token secret\. Token ID:/, 'lab@pve!proxwarden'],
        [/File to store the token in \(mode 600\) .*home\.token\]/, file],
        [/Where should alerts go\? \[none\] /, ''],
        [/Add smart plugs now\? \[no\] /, ''],
        [/Fix this now\? \[yes\]/, 'no'],
        [/Show the command that installs the boot hold\? \[yes\] /, ''],
        [/reset these nodes and their guests\? \[no\] /, ''],
      ],
      { cwd: stage.folder },
    );
    assert.equal(code, 0, screen);
    assert.ok(screen.includes(pin.slice(0, 48)) && screen.includes(pin.slice(48)), screen);
    assert.ok(!screen.includes(stage.secret.slice(0, 8)), 'the secret was echoed');
    assert.match(screen, /wrote asked\/home\.yaml[^]*wrote the API token to .*home\.token \(mode 600\)/);
    assert.equal(readFileSync(file, 'utf8'), `${literal}\n`);
    assert.equal(statSync(file).mode & 0o777, 0o600);
    const inventory = loadInventory(dir, { env: {} });
    assert.equal(inventory.guests['web']?.failover.auto, true);
    assert.deepEqual(inventory.clusters['home']?.credentials, {
      kind: 'token',
      token: { kind: 'file', path: file },
    });
  });

  test('on a terminal, Ctrl-C at or between prompts leaves no files', async (t) => {
    if (!haveTerminal) return t.skip('needs `script` to create a terminal');
    const dir = folder('interrupted');
    const words = ['init', '--output', dir, '--endpoint', endpoints[0] ?? '', '--fingerprint', pin];
    const where = /or an API token/;
    for (const answers of [
      [[where, '\u0003']],
      [
        [where, token],
        [/scanning well-known ports/, '\u0003'],
      ],
    ] satisfies [RegExp, string][][]) {
      const ran = await talk(words, answers, { cwd: stage.folder });
      assert.equal(ran.code, 1, ran.screen);
      assert.match(ran.screen, /interrupted: nothing was changed/);
    }
    assert.deepEqual(readdirSync(dir), []);
    assert.ok(!existsSync(join(stage.folder, '.config')));
  });
});
