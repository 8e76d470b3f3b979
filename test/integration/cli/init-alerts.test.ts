import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { loadInventory } from '../../../lib/inventory/load.ts';
import type { Inventory } from '../../../lib/model/inventory/inventory.ts';
import { ADDRESSES, worldFor } from '../../faults/random/default-setup/setups.ts';
import { atTerminal } from '../../faults/random/default-setup/terminal.ts';
import { password } from '../../secrets.ts';
import { NTFY_HOST } from '../../support/harness/ntfy.ts';
import { Stage } from '../../support/harness/stage.ts';
import type { WorldFile } from '../../support/harness/world.ts';
import { identity } from '../../support/observe/probe-helpers.ts';

const HOST = 'mail.example.org';
const MAIL: [RegExp, string][] = [
  [/Where should alerts go/, 'email'],
  [/Recipient/, 'anna@example.org'],
  [/Mail server/, `smtp://${HOST}`],
];

/** An owner on a node, who presses Enter unless `replies` has an answer. */
function owner(t: TestContext, network: Partial<WorldFile>) {
  const world = worldFor({ topology: 'on-two', alerts: 'email', job: 'all guests', isLarge: false });
  const stage = new Stage({ ...world, ...network }, { inventory: '' });
  t.after(() => stage.close());
  Object.assign(stage, { who: 'pve2', certificatesEnd: stage.clock.now() + 1e11 });
  rmSync(join(stage.folder, 'inventory/home.yaml'));
  const run = async (line: string, ...replies: [RegExp, string][]): Promise<string> => {
    const { output } = await atTerminal(stage, line, [
      ...replies,
      [/Address of one node/, ADDRESSES.pve1],
      [/Password of root/, password('root')],
      [/fingerprint match/, 'yes'],
      [/Install the service|from all nodes|test restore|boot hold/, 'no'],
    ]);
    return output.replaceAll(/\s+/g, ' ');
  };
  const init = `init --token-file ${join(stage.folder, 'home.token')}`;
  return { stage, run, init, inventory: () => loadInventory(join(stage.folder, 'inventory')) };
}

test('the default target counts only once it is tested, and until then init asks again', async (t) => {
  const { run, init, inventory } = owner(t, { router: 'web', names: { [HOST]: '203.0.113.7' } });
  assert.match(await run(init), /may not reach you.*A failure of pve1 would be silent.*Add a heartbeat/);
  assert.match(await run('status'), /may not reach you/);
  assert.match(await run('status --json'), /"warnings": \[ "Alerts go only/);
  await run('notify test', [/reached you/, 'yes']);
  assert.doesNotMatch(await run('status'), /alert/);
  await run('notify test', [/reached you/, 'no']);
  assert.match(await run('init', ...MAIL), /would be silent.*Add a heartbeat/);
  assert.deepEqual(
    inventory()
      .notify.to.map(({ name }) => name)
      .toSorted(),
    ['email', 'proxmox'],
  );
  assert.doesNotMatch(await run('status'), /alert/);
});

for (const [answer, autoRestart] of [
  ['yes', true],
  ['', false],
] as const)
  test(`the answer "${answer}" to the offer of restarts sets autoRestart: ${autoRestart}`, async (t) => {
    const { run, init, inventory } = owner(t, {});
    const replies: [RegExp, string][] = answer === '' ? [] : [[/Restart failed guests/, answer]];
    assert.match(await run(init, ...replies), /Restart failed guests in place/);
    const { web } = inventory().guests;
    assert.deepEqual([web?.failover.autoRestart, web?.failover.auto], [autoRestart, false]);
  });

test("a CA in /etc/pve is copied to where the service's user can read it", async (t) => {
  const { stage, run, init, inventory } = owner(t, {});
  const [ca, { cert }] = ['/etc/pve/pve-root-ca.pem', await identity({ isCa: true })];
  writeFileSync(stage.machines.clusterFs?.real('pve2', ca) ?? '', cert);
  await run(`${init} --ca ${ca}`);
  const path = join(stage.folder, 'inventory/home-ca.pem');
  assert.deepEqual(inventory().clusters['home']?.tls, { kind: 'ca', path });
  assert.equal(readFileSync(path, 'utf8'), cert);
});

for (const [guest, network, heartbeat] of [
  ['mail server', { names: { [HOST]: '10.0.0.101' } }, 'file'],
  ['name server', { names: { [HOST]: '203.0.113.7' }, nameServer: '10.0.0.101' }, undefined],
] as const)
  test(`no failure is silent although the ${guest} is a guest`, async (t) => {
    const { run, init, inventory } = owner(t, network);
    const output = await run(init, ...MAIL, [/Heartbeat URL/, `http://${NTFY_HOST}/beat`]);
    assert.deepEqual(
      inventory()
        .notify.to.map(({ name }) => name)
        .toSorted(),
      ['email', 'proxmox'],
    );
    assert.doesNotMatch(await run('notify test'), /reach/);
    assert.equal(inventory().heartbeat?.kind, heartbeat);
    assert.match(output, /guests are ready(?!.*silent)/);
  });

const AGAIN = /Where should alerts go while pve1 is down/;
const NEEDS_GUEST = { names: { [HOST]: '203.0.113.7', 'ntfy.lan': NTFY_HOST }, nameServer: '10.0.0.101' };
const MAIL_AGAIN: [RegExp, string][] = [[AGAIN, 'email'], ...MAIL.slice(1)];
const SILENT = /A failure of pve1 would be silent[^.]*\. Run `proxwarden init`/;

function targetsOf({ notify }: Inventory): string[] {
  return notify.to.map(({ name }) => name).toSorted();
}

test('init asks again if the default target needs a name server that is a guest', async (t) => {
  const { run, init, inventory } = owner(t, NEEDS_GUEST);
  assert.doesNotMatch(await run(init, ...MAIL_AGAIN), SILENT);
  assert.deepEqual(targetsOf(inventory()), ['email', 'proxmox']);
  assert.doesNotMatch(await run('doctor --json'), /alerts-on-node/);
  assert.doesNotMatch(await run('init'), /Where should alerts go/);
});

test('Enter and --yes end with a warning, and the advised init adds a target', async (t) => {
  const { run, init, inventory } = owner(t, NEEDS_GUEST);
  const first = await run(init);
  assert.equal(first.split(AGAIN).length - 1, 1);
  assert.match(first, SILENT);
  await run('notify test', [/reached you/, 'yes']);
  const unattended = await run('init --yes');
  assert.match(unattended, SILENT);
  assert.doesNotMatch(unattended, AGAIN);
  assert.deepEqual(targetsOf(inventory()), ['proxmox']);
  assert.doesNotMatch(await run('init', ...MAIL_AGAIN), SILENT);
  assert.deepEqual(targetsOf(inventory()), ['email', 'proxmox']);
});

test('init asks only once if the name server is no guest', async (t) => {
  const { run, init } = owner(t, { nameServer: '10.0.0.1' });
  assert.doesNotMatch(await run(init), /alerts go while|would be silent/);
});

test('an owner who repeats a target that needs the name server gets a valid inventory and a warning', async (t) => {
  const { run, init, inventory } = owner(t, NEEDS_GUEST);
  const replies: [RegExp, string][] = [
    [/Where should alerts go/, 'ntfy'],
    [/URL of the topic/, 'http://ntfy.lan/alerts-of-anna'],
  ];
  assert.match(await run(init, ...replies), SILENT);
  assert.deepEqual(targetsOf(inventory()), ['ntfy', 'ntfy-2', 'proxmox']);
});
