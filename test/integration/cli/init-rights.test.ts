/**
 * Tests how `init` creates its user, roles, pool and token with the root password: what it creates and asks, and that it
 * never replaces anything.
 */

import assert from 'node:assert/strict';
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { replaceToken } from '../../../lib/features/setup/cli/init/access/replace-token.ts';
import {
  updateClusterPrivileges,
  withRootClient,
} from '../../../lib/features/setup/cli/init/access/update-privileges.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { uninstallFromCluster } from '../../../lib/features/setup/cli/uninstall-cluster.ts';
import { readCreatedResources } from '../../../lib/features/setup/install/privileges/created-resources.ts';
import { privilegeCommands } from '../../../lib/features/setup/install/privileges/text.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { DRILL_POOL, grantsFor, privilegesOf } from '../../../lib/model/cluster/roles.ts';
import { drillDescription } from '../../../lib/model/copies/drill.ts';
import { formatLineage } from '../../../lib/model/copies/lineage.ts';
import { createPveClient } from '../../../lib/pve/client.ts';
import { BlockedError, InputError } from '../../../lib/util/errors.ts';
import { lineOf } from '../../support/decide/parts.ts';
import { ROOT } from './init-cluster.ts';
import { person } from './init-person.ts';
import { rootStage } from './init-stage-root.ts';

for (const pve of [8, 9] as const)
  test(`the root password yields a token with exactly the required privileges (${pve}.x)`, async (t) => {
    const { root, initContext, tokenFile } = await rootStage(t, (world) => ({ ...world, pve }));
    const asker = person('not the password', ROOT, '');
    const context = initContext('first', {}, asker);
    const { text } = await init(context);
    assert.deepEqual(asker.questions.slice(1), [
      'Password of root@pam, or an API token (not shown):',
      'Apply these changes?',
    ]);
    assert.match(context.told, /rejected the password of root@pam/);
    assert.match(context.told, /token +proxwarden@pve!cli\n[^]*VM\.Backup +back up and restore guests/);
    assert.ok(!context.told.includes(ROOT));
    const shown =
      /ProxWarden will create[^]*$/.exec(context.told)?.[0].split('\n') ?? assert.fail(context.told);
    assert.deepEqual(
      shown.filter((line) => line.length > 80),
      [],
      'the purpose of a privilege must fit on one line (lib/model/cluster/roles.ts)',
    );
    assert.ok(text.includes(`token: file:${tokenFile}\n`));
    assert.equal(statSync(tokenFile).mode & 0o777, 0o600);
    const [id, secret = ''] = readFileSync(tokenFile, 'utf8').trim().split('=');
    assert.equal(id, 'proxwarden@pve!cli');
    assert.ok(!context.told.includes(secret));
    const grants = grantsFor(['nas', 'local']);
    assert.deepEqual(
      await root.accounts.acl(),
      grants.map((grant) => ({ ...grant, who: 'proxwarden@pve' })),
    );
    const roles = await root.accounts.roles();
    for (const { role } of grants)
      if (!role.startsWith('PVE')) assert.deepEqual(roles.get(role), privilegesOf(role, pve === 8));
    // 8.x has a single privilege for all guest agent commands, so it is granted only on the pool for test restores.
    const said = (name: string): boolean => context.told.includes(`    ${name} `);
    assert.deepEqual(
      ['VM.Monitor', 'VM.GuestAgent.Unrestricted', 'VM.GuestAgent.Audit'].map(said),
      pve === 8 ? [true, false, false] : [false, true, true],
    );
    assert.equal(roles.get('ProxWardenVm')?.includes('VM.Monitor'), false);
    assert.equal(readCreatedResources(context.stateDir)['home']?.madeUser, true);
    assert.ok(!readFileSync(join(context.stateDir, 'made.json'), 'utf8').includes(secret));
  });

test('creates nothing if the operator declines, or in a dry run', async (t) => {
  const { root, initContext, passwordFile, tokenFile } = await rootStage(t);
  await assert.rejects(
    init(initContext('no', {}, person(ROOT, 'no'))),
    (error) => error instanceof InputError && /nothing was created/.test(error.message),
  );
  const dry = initContext('dry', { passwordFile, dryRun: true });
  assert.match((await init(dry)).text, /token: file:.*home\.token\n/);
  assert.match(dry.told, /ProxWarden would create only the following in cluster home/);
  assert.deepEqual([await root.accounts.acl(), existsSync(tokenFile)], [[], false]);
});

test('reuses the token from its file or creates a second one, and never replaces a token', async (t) => {
  const { root, initContext, passwordFile, tokenFile, folder } = await rootStage(t);
  await init(initContext('first', { passwordFile }));
  const before = readFileSync(tokenFile, 'utf8');
  await init(initContext('again', { passwordFile }));
  assert.equal(readFileSync(tokenFile, 'utf8'), before);
  const other = join(folder, 'other.token');
  await init(initContext('other', { passwordFile, tokenFile: other }));
  assert.match(readFileSync(other, 'utf8'), /^proxwarden@pve!cli-2=/);
  const tokens = (await root.accounts.users()).get('proxwarden@pve')?.map(({ name }) => name);
  assert.deepEqual(tokens, ['cli', 'cli-2']);
});

test('shows the privileges that an existing role would gain, and requires confirmation', async (t) => {
  const { root, initContext, passwordFile } = await rootStage(t);
  await root.accounts.addRole('ProxWarden', ['VM.Audit', 'VM.Backup', 'VM.Console']);
  const alone = initContext('alone', { passwordFile });
  await assert.rejects(init(alone), (error) => {
    assert.ok(error instanceof InputError && /nothing was created/.test(error.message));
    assert.equal(error.hint, 'confirm with --yes');
    return true;
  });
  assert.match(
    alone.told,
    /The role ProxWarden already exists\. Everyone with this role also gets:\n {4}VM\.PowerMgmt .*\n {4}VM\.Config\.Options/,
  );
  await init(initContext('agreed', { passwordFile, yes: true }));
  const now = (await root.accounts.roles()).get('ProxWarden');
  assert.equal(now?.join(' '), 'VM.Audit VM.Backup VM.Console VM.PowerMgmt VM.Config.Options VM.Allocate');
});

test('--rights grants the missing privileges to the token, or reports that none are missing', async (t) => {
  const { root, initContext, passwordFile } = await rootStage(t);
  await init(initContext('first', { passwordFile }));
  const again = (): Promise<string> =>
    updateClusterPrivileges(initContext('first', { passwordFile, yes: true }));
  assert.equal(await again(), 'proxwarden@pve!cli already has all required privileges in home');
  await root.accounts.revoke({ path: '/vms', role: 'ProxWarden', who: 'proxwarden@pve', propagate: true });
  await root.accounts.removeRole('ProxWardenDrill');
  assert.match(await again(), /^granted the privileges to proxwarden@pve!cli/);
  assert.ok((await root.accounts.acl()).some(({ path }) => path === '/vms'));
  assert.equal(await again(), 'proxwarden@pve!cli already has all required privileges in home');
});

for (const pve of [8, 9] as const)
  test(`a second init offers nothing if no privilege is missing (${pve}.x)`, async (t) => {
    const { initContext, passwordFile } = await rootStage(t, (world) => ({ ...world, pve }));
    await init(initContext('first', { passwordFile }));
    const again = initContext('first', { endpoint: [], fingerprint: undefined }, person('', 'none'));
    await assert.rejects(init(again), /found no new guest to add in home/);
    assert.doesNotMatch(again.told, /lacks privileges/);
  });

test('a second init offers the privileges that a newer version needs', async (t) => {
  const { root, initContext, passwordFile } = await rootStage(t);
  await init(initContext('first', { passwordFile }));
  await root.accounts.revoke({ path: '/vms', role: 'ProxWarden', who: 'proxwarden@pve', propagate: true });
  const asker = person('', '', ROOT, '', 'none');
  const again = initContext('first', { endpoint: [], fingerprint: undefined }, asker);
  await assert.rejects(init(again), /found no new guest to add in home/);
  assert.deepEqual(asker.questions.slice(1), [
    "Grant them now, with root's password?",
    'Password of root@pam (not shown):',
    'Apply these changes?',
    'Where should alerts go?',
  ]);
  assert.match(again.told, /granted the privileges to proxwarden@pve!cli/);
});

test('refuses the password login if root has a second factor', async (t) => {
  const { initContext, passwordFile } = await rootStage(t, (world) => ({
    ...world,
    users: (world.users ?? []).map((user) => ({ ...user, secondFactor: true })),
  }));
  await assert.rejects(init(initContext('first', { passwordFile })), /second factor/);
});

test("root's second factor is asked for once per command, and nothing advises disabling it", async (t) => {
  const responses = ['totp:123456', 'recovery:1a2b-3c4d'];
  const { initContext, passwordFile } = await rootStage(t, (world) => ({
    ...world,
    users: (world.users ?? []).map((user) => ({ ...user, secondFactor: true, responses })),
  }));
  const first = initContext('first', {}, person(ROOT, '000000', '123 456', ''));
  await init(first);
  const [cluster] = Object.values(loadInventory(first.dir).clusters);
  assert.ok(cluster !== undefined);
  const later = {
    ...initContext('first', {}, person(ROOT, '1a2b-3c4d')),
    rootPasswords: new Map<string, string>(),
  };
  for (const context of [later, later])
    assert.match(await withRootClient(cluster, context, (root) => root.version()), /^\d/);
  for (const context of [initContext('first', { passwordFile }), initContext('first', {}, person(ROOT, ''))])
    await assert.rejects(
      withRootClient(cluster, context, (root) => root.version()),
      { hint: /^repeat this command at a terminal/ },
    );
});

test('with a second factor, --new-token names the commands that replace the token', async (t) => {
  const user = { secondFactor: false };
  const plain = await rootStage(t, (world) => ({
    ...world,
    users: (world.users ?? []).slice(0, 1).map((root) => Object.assign(user, root)),
  }));
  await init(plain.initContext('first', { passwordFile: plain.passwordFile }));
  const context = plain.initContext('first', { tokenFile: undefined, passwordFile: plain.passwordFile });
  user.secondFactor = true;
  await assert.rejects(replaceToken(context), {
    hint: /pveum user token add proxwarden@pve cli --privsep 0/,
  });
});

test('uninstall --cluster removes nothing while something still needs the token', async (t) => {
  const { root, initContext, passwordFile, tokenFile } = await rootStage(t, (world) => {
    const [first] = world.containers;
    assert.ok(first !== undefined);
    const description = drillDescription('a test copy of dns', 'op', null);
    const copy = { ...first, vmid: 999_000_101, running: false, services: [], description };
    return { ...world, containers: [...world.containers, copy] };
  });
  const context = initContext('first', { passwordFile, yes: true });
  await init(context);
  const leave = (): Promise<readonly string[]> =>
    uninstallFromCluster({
      ...context,
      cluster: '',
      inventory: loadInventory(context.dir, { env: {} }),
      flags: { passwordFile, yes: true },
    });
  const token = readFileSync(tokenFile, 'utf8').trim();
  const elsewhere = createPveClient({
    cluster: 'home',
    endpoints: root.endpoints,
    credentials: { kind: 'token', token },
    tls: loadInventory(context.dir, { env: {} }).clusters['home']?.tls ?? { kind: 'system' },
    timeoutMs: 5_000,
    runtime: context.invocation.runtime,
  });
  t.after(() => elsewhere.close());
  await elsewhere.stop('pve1', 101);
  await assert.rejects(leave(), (error) => {
    assert.ok(error instanceof BlockedError);
    const commands = [...context.told.matchAll(/→ `(.*)`/g)].map(([, command]) => command);
    assert.deepEqual(commands, ['pct destroy 999000101', 'proxwarden uninstall']);
    return true;
  });
  assert.equal((await root.accounts.users()).get('proxwarden@pve')?.length, 1);
});

test('uninstall --cluster removes a standby that has taken over from the pool, and keeps the guest', async (t) => {
  const vmid = 999_100_101;
  const { root, initContext, passwordFile } = await rootStage(t, (world) => ({
    ...world,
    storages: [...world.storages, { id: 'images', path: '/z', content: ['images'] }],
  }));
  const context = initContext('first', { passwordFile, yes: true });
  await init(context);
  const description = formatLineage(lineOf({ node: 'pve1', vmid }));
  const disk = { storage: 'images', diskMiB: 8 };
  const upid = await root.createVm('pve1', {
    vmid,
    name: 'dns',
    description,
    pool: DRILL_POOL,
    nets: {},
    ...disk,
  });
  while ((await root.taskStatus(upid)).running) await context.invocation.runtime.clock.sleep(50);
  assert.deepEqual(await root.accounts.poolGuests(DRILL_POOL), [vmid]);
  const inventory = loadInventory(context.dir, { env: {} });
  const removed = await uninstallFromCluster({
    ...context,
    cluster: '',
    inventory,
    flags: { passwordFile, yes: true },
  });
  assert.ok(removed.includes('pool proxwarden-drill'));
  assert.deepEqual(await root.accounts.pools(), []);
  assert.equal((await root.guestDetail('pve1', vmid)).config.mounts.length, 1);
});

test('uninstall --cluster keeps what existed before init', async (t) => {
  const { root, initContext, passwordFile } = await rootStage(t);
  await root.accounts.addRole('ProxWardenSee', ['Sys.Audit']);
  const context = initContext('first', { passwordFile, yes: true });
  await init(context);
  const leaving = {
    ...context,
    cluster: '',
    inventory: loadInventory(context.dir, { env: {} }),
    flags: { passwordFile, yes: true },
  };
  const removed = await uninstallFromCluster(leaving);
  assert.deepEqual(removed.slice(0, 3), [
    'token proxwarden@pve!cli',
    'user proxwarden@pve',
    'pool proxwarden-drill',
  ]);
  const ours = [...(await root.accounts.roles()).keys()].filter((role) => role.startsWith('ProxWarden'));
  assert.deepEqual([ours, await root.accounts.acl()], [['ProxWardenSee'], []]);
  await assert.rejects(uninstallFromCluster(leaving), /has no record of anything that init created/);
});

test('init keeps running as root when another user owns the state directory', async (t) => {
  if (process.geteuid?.() !== 0) return t.skip('only root can become another user');
  const { folder, initContext, passwordFile, tokenFile } = await rootStage(t);
  const context = initContext('first', { passwordFile });
  mkdirSync(context.stateDir, { mode: 0o700 });
  chownSync(context.stateDir, 1, 1);
  for (const path of [folder, join(context.stateDir, '..')]) chmodSync(path, 0o755);
  await init(context);
  assert.equal(process.geteuid(), 0);
  assert.deepEqual(
    [tokenFile, join(context.stateDir, 'made.json')].map((path) => statSync(path).uid),
    [0, 1],
  );
});

test('the printed commands also create each role on 8.x, which rejects the privileges of 9.x', () => {
  for (const again of [false, true]) {
    const lines = privilegeCommands('proxwarden@pve', ['nas'], again).filter((line) =>
      line.includes('--privs "'),
    );
    assert.equal(lines.length, 6);
    for (const line of lines) {
      const last = line.split(' || ').at(-1) ?? '';
      assert.match(last, /^pveum role add ProxWarden\w* --privs "[\w. ]+"$/);
      assert.doesNotMatch(last, /VM\.GuestAgent/);
    }
  }
});
