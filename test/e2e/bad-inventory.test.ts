/** Tests invalid inventories, names and flags: one clear message, exit code 2, and no change. */

import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { exampleInventory } from '../../lib/lab/control/example-inventory.ts';
import { inProcess } from '../support/e2e/in-process.ts';
import { assertRefused } from '../support/e2e/stage.ts';

interface Place {
  readonly dir: string;
  readonly state: string;
}

/** Creates a directory with an edited example inventory. No lab is running for it. */
function inventory(t: TestContext, edit: (yaml: string) => string = (yaml) => yaml): Place {
  const folder = mkdtempSync(join(tmpdir(), 'proxwarden-e2e-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const dir = join(folder, 'inventory');
  mkdirSync(join(dir, 'hooks'), { recursive: true });
  writeFileSync(join(dir, 'hooks', 'log-failover.sh'), '#!/bin/sh\n', { mode: 0o755 });
  writeFileSync(join(dir, 'home.yaml'), edit(exampleInventory(18_000)));
  return { dir, state: join(folder, 'state') };
}

const refused = async (place: Place, words: readonly string[], code: number, says: RegExp): Promise<void> => {
  const ran = await inProcess([...words, '--inventory', place.dir, '--state', place.state]);
  assertRefused(ran, code, says);
  assert.ok(!existsSync(join(place.state, 'state.json')), 'the state must not be written');
};

/** Typical mistakes and their messages, which give the line and column of the mistake. */
const MISTAKES: readonly (readonly [string, (yaml: string) => string, RegExp])[] = [
  ['invalid YAML', (y) => y.replace('cluster: home', 'cluster: "home'), /home\.yaml:\d+:\d+: invalid YAML/],
  [
    'a duplicate vmid',
    (y) => y.replace('vmid: 103', 'vmid: 101'),
    /home\.yaml:\d+:11: guests\.db\.vmid: vmid 101 is already used by dns/,
  ],
  [
    'a duplicate name',
    (y) => y.replace('  db:\n', '  dns:\n'),
    /home\.yaml:\d+:3: guests\.dns: is defined twice \(first on line \d+\)/,
  ],
  [
    'an unknown key',
    (y) => y.replace('maxAge', 'maxage'),
    /home\.yaml:\d+:5: defaults\.backup\.maxage: is an unknown key → did you mean maxAge\?/,
  ],
  [
    'an invalid duration',
    (y) => y.replace('interval: 10s', 'interval: a minute'),
    /home\.yaml:\d+:13: defaults\.interval: is not a duration → use a number with a unit/,
  ],
  [
    'a literal secret',
    (y) => y.replace('file:.lab/token', 'lab@pve!proxwarden=0f0f0f0f-0000-4000-8000-0f0f0f0f0f0f'),
    /home\.yaml:\d+:10: api\.token: /,
  ],
];

for (const [what, edit, says] of MISTAKES)
  test(`refuses an inventory with ${what}`, async (t) => {
    const place = inventory(t, edit);
    for (const command of ['validate', 'check-and-failover']) await refused(place, [command], 2, says);
  });

test('reports all inventory problems at once, each with its position', async (t) => {
  const { dir, state } = inventory(t, (y) =>
    y.replace('10s', 'sixty').replace('maxAge: 24h', 'maxAge: 24 hours'),
  );
  const ran = await inProcess(['validate', '--inventory', dir, '--state', state]);
  assert.equal(ran.code, 2);
  assert.match(ran.stderr, /:\d+:\d+: defaults\.interval: .*\n.*:\d+:\d+: defaults\.backup\.maxAge: .*\n$/);
});

test('refuses a missing or empty inventory directory, and honors PROXWARDEN_INVENTORY', async (t) => {
  const { dir, state } = inventory(t);
  const missing = join(dir, 'nowhere');
  await refused({ dir: missing, state }, ['check'], 2, /nowhere: the inventory directory does not exist/);
  mkdirSync(missing);
  await refused(
    { dir: missing, state },
    ['check'],
    2,
    /nowhere: the inventory directory contains no \*\.yaml file.*docs\/cron\.md.*lab up/,
  );
  const ran = await inProcess(['validate'], { env: { PROXWARDEN_INVENTORY: dir } });
  assert.deepEqual(
    [ran.code, ran.stdout.split('\n')[0]],
    [0, '1 file, 1 cluster, 5 guests: 4 protected, 4 with automatic failover'],
  );
  const here = await inProcess(['validate'], { cwd: tmpdir() });
  assertRefused(here, 2, /\/inventory: the inventory directory does not exist/);
});

test('refuses names that are not in the inventory', async (t) => {
  const place = inventory(t, (yaml) => yaml.replaceAll(/ +- manual.*\n/g, ''));
  mkdirSync(join(place.dir, '.lab'));
  writeFileSync(
    join(place.dir, '.lab', 'token'),
    'lab@pve!proxwarden=00000000-0000-4000-8000-000000000000\n',
    { mode: 0o600 },
  );
  writeFileSync(join(place.dir, '.lab', 'ca.pem'), '');
  const nobody =
    /^proxwarden: unknown guest nobody \(the inventory has dns, db, web, wiki, homeassistant\)\n$/;
  for (const words of [
    ['check', 'nobody'],
    ['check-and-failover', 'nobody'],
    ['decide', 'dns', 'nobody'],
    ['failover', 'nobody'],
    ['backup', 'nobody'],
    ['backup', 'list', 'nobody'],
    ['restore', 'nobody', '--vmid', '901'],
    ['status', 'nobody'],
    ['ack', 'nobody'],
  ])
    await refused(place, words, 2, nobody);
  await refused(place, ['check', '--cluster', 'away'], 2, /unknown cluster away \(the inventory has home\)/);
  const node = /unknown node pve9 \(known nodes: home\/pve1, home\/pve2, home\/pve3\)/;
  await refused(place, ['fence', 'confirm', 'pve9'], 2, node);
  await refused(place, ['fence', 'status', 'pve9'], 2, node);
  await refused(place, ['fence', 'confirm'], 2, /missing node name; run `proxwarden fence confirm NODE`/);
  await refused(
    place,
    ['fence', 'confirm', 'pve1'],
    2,
    /does not allow manual fence confirmation for pve1; add `- manual`/,
  );
});

test('refuses invalid flags and arguments', async (t) => {
  const place = inventory(t);
  mkdirSync(join(place.dir, '.lab'));
  writeFileSync(
    join(place.dir, '.lab', 'token'),
    'lab@pve!proxwarden=00000000-0000-4000-8000-000000000000\n',
    { mode: 0o600 },
  );
  const wrong: readonly (readonly [string, RegExp])[] = [
    ['failover dns --plan ../../x', /"\.\.\/\.\.\/x" is not a plan id/],
    ['failover dns --resume nothing', /"nothing" is not an operation id; `proxwarden status` lists/],
    [
      'failover dns --resume op-20261122T231930-0519e2',
      /operation op-20261122T231930-0519e2 was not found in /,
    ],
    ['failover dns --plan abcdef123456 --to pve2', /--plan and --to cannot be combined/],
    ['failover dns --plan abcdef123456 --backup x', /--plan and --backup cannot be combined/],
    ['failover dns --to', /--to needs a value \(see `proxwarden failover --help`\)/],
    ['failover', /missing argument; usage: proxwarden failover NAME/],
    ['restore dns --vmid some', /--vmid must be an integer from 100 to 999999999/],
    ['restore dns --vmid 99', /--vmid must be an integer from 100 to 999999999/],
    ['check --loud', /unknown argument or flag: --loud \(see `proxwarden check --help`\)/],
    ['ack dns web', /unknown argument or flag: web/],
    ['fence cut pve1', /invalid action "cut"; choose from status, test, confirm, off, on/],
    ['check --log-level loud', /invalid log-level "loud"; choose from error, warn, info, debug/],
  ];
  for (const [line, says] of wrong) await refused(place, line.split(' '), 2, says);
  await refused(
    place,
    ['failover', 'dns', '--plan', 'abcdef123456'],
    4,
    /plan abcdef123456 does not exist; run `proxwarden check`, then/,
  );
});

test('refuses a token that is missing, malformed or readable by other users', async (t) => {
  const place = inventory(t);
  await refused(
    place,
    ['check'],
    2,
    /the secret file .*\.lab\/token does not exist\n {2}→ restore the token's file with mode 600/,
  );
  mkdirSync(join(place.dir, '.lab'));
  const token = join(place.dir, '.lab', 'token');
  writeFileSync(token, 'garbage\n', { mode: 0o600 });
  await refused(
    place,
    ['check'],
    2,
    /the API token of cluster home is not of the form user@realm!name=secret/,
  );
  rmSync(token);
  writeFileSync(token, 'lab@pve!proxwarden=00000000-0000-4000-8000-000000000000\n', { mode: 0o644 });
  await refused(place, ['check'], 2, /token is accessible to other users\n {2}→ run `chmod 600 /);
  const fromEnv = inventory(t, (y) => y.replace('file:.lab/token', 'env:PROXWARDEN_E2E_TOKEN'));
  await refused(fromEnv, ['check'], 2, /the environment variable PROXWARDEN_E2E_TOKEN, .* is not set/);
});
