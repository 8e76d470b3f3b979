/** `validate` refuses the manual's examples as secrets. Runs warn about them, and still protect the guests. */

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { TARGET_EXAMPLE } from '../../../lib/decide/alerts/alert-targets.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { NTFY_HOST } from '../../support/harness/ntfy.ts';
import { playHome } from '../../support/harness/one-guest.ts';
import { readmeSetup } from '../../support/harness/readme.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';
import { nodeHome } from '../cli/init-node-stage.ts';

const OWN_TOPIC = '5f1c9a7e3b8d40269c7e1a3f5b9d8042';
const README = readmeSetup().inventory.replace(/token: .*\n.*tls: .*/, 'token: file:$secrets/token');

function withLine(line: string): string {
  return README.replace(/^notify:.*/m, line);
}

async function validate(t: TestContext, text: string, secrets: Record<string, string> = {}) {
  const folder = tempFolder(t);
  const dir = join(folder, 'inventory');
  mkdirSync(dir);
  writeFileSync(join(dir, 'home.yaml'), text.replaceAll('$secrets', folder));
  for (const [name, value] of Object.entries(secrets))
    writeFileSync(join(folder, name), value, { mode: 0o600 });
  const { code, stderr } = await inProcess([
    'validate',
    '--inventory',
    dir,
    '--state',
    join(folder, 'state'),
  ]);
  return code === 2 && /example/.test(stderr) ? 'refused' : code === 0 ? 'valid' : stderr;
}

test("the README's inventory is valid once its topic is replaced", async (t) => {
  assert.equal(await validate(t, README), 'refused');
  assert.equal(await validate(t, README.replace('SECRET-TOPIC', OWN_TOPIC)), 'valid');
});

test('every topic and heartbeat URL in the manual and the messages is refused', async (t) => {
  const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.md'),
  );
  const files = ['README.md', 'inventory/schema.json', ...pages.map((page) => join('docs', page))];
  const text = [TARGET_EXAMPLE, ...files.map((file) => readFileSync(file, 'utf8'))].join('\n');
  const urls = new Set(text.match(/https:\/\/(ntfy\.sh|hc-ping\.com)\/[\w-]+/g));
  assert.ok(urls.size >= 3);
  for (const url of urls) {
    const line = url.includes('ntfy') ? `notify: { to: [ntfy: ${url}] }` : `heartbeat: { url: ${url} }`;
    assert.equal(await validate(t, withLine(line)), 'refused', url);
  }
});

const BY_FILE = "notify: { to: [ntfy: 'file:$secrets/topic'] }";

for (const [what, line, secrets, expected] of [
  ['a topic in a secret file', BY_FILE, { topic: 'https://ntfy.sh/SECRET-TOPIC\n' }, 'refused'],
  ['an own topic in a secret file', BY_FILE, { topic: `https://ntfy.sh/pw-${OWN_TOPIC}` }, 'valid'],
  ['a missing secret file', BY_FILE, {}, 'valid'],
  ['a webhook to the topic', 'notify: { to: [webhook: https://ntfy.sh/SECRET-TOPIC] }', {}, 'refused'],
  ['another webhook', 'notify: { to: [webhook: https://example.org/topic] }', {}, 'valid'],
  [
    'a protected topic',
    'notify: { to: [ntfy: { url: https://ntfy.lan/my-topic, token: env:T }] }',
    {},
    'valid',
  ],
  ['the example token', '', { token: 'proxwarden@pve!cli=VALUE\n' }, 'refused'],
] as const)
  test(`${what} is ${expected}`, async (t) =>
    assert.equal(await validate(t, withLine(line), secrets), expected));

test('runs warn and fail over, and a quiet one alerts at the daily check', () =>
  playHome({ failover: 'auto: true' }, [
    ({ folder }) =>
      writeFileSync(
        join(folder, 'inventory', 'more.yaml'),
        `notify: { to: [ntfy: http://${NTFY_HOST}/SECRET-TOPIC] }\n`,
      ),
    ...['check-and-failover', 'status', 'notify test'].flatMap((line) => [
      `run ${line}`,
      'expect exit 0',
      'expect said /example topic/',
    ]),
    'expect finding secret-example',
    'wait 25h',
    'run backup web',
    'run check-and-failover --quiet',
    'expect said /example topic/',
    ({ mails }) => assert.equal(mails.filter(({ text }) => text.includes('openssl rand')).length, 1),
    'kill pve1',
    'cron 2',
    'run failover web --confirm-off pve1',
    'expect exit 0',
    'expect running web on pve2',
  ]));

test('init does not add an example topic', async (t) => {
  const { run, inventory } = await nodeHome(t);
  let asked = 0;
  const first = Object.assign(/ /, {
    test: (text: string) => text.startsWith('Where should') && (asked += 1) === 1,
  });
  const { text } = await run('init', [
    [first, 'ntfy'],
    [/ntfy server/, `http://${NTFY_HOST}/TOPIC`],
  ]);
  assert.match(text, /not added: .*example topic/);
  assert.deepEqual(
    inventory().notify.to.map(({ name }) => name),
    ['proxmox'],
  );
});
