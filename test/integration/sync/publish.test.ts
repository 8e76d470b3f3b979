/** The clones of two nodes update one shared inventory. */

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { planPublication, readSharedInventory } from '../../../lib/features/sync/act/publish.ts';
import { syncClone } from '../../../lib/features/sync/act/sync.ts';
import { readService } from '../../../lib/features/sync/observe/service.ts';
import { openGit } from '../../../lib/features/sync/system/git.ts';
import { syncNotices } from '../../../lib/features/sync/tell/notices.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import { readSyncRecord } from '../../../lib/inventory/read/clone.ts';
import { ALL_NODES_DIRS } from '../../../lib/system/shared-files.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { ProxwardenError } from '../../../lib/util/errors.ts';
import { follow, git, guest, repository, write } from './repository.ts';

function twoNodes(t: TestContext) {
  const { folder, clone: first, dir, push } = repository(t);
  const [second, sharedDir] = [join(folder, 'second'), join(folder, 'shared')];
  cpSync(first, second, { recursive: true });
  cpSync(dir, sharedDir, { recursive: true });
  const sync = async (clone: string, shared = readSharedInventory(sharedDir)): Promise<unknown> =>
    syncClone({
      git: openGit(clone, { PATH: process.env['PATH'] }, t.signal),
      dir: join(clone, 'inventory'),
      service: await readService(undefined, {}),
      clock: systemClock,
      dryRun: false,
      shared,
    });
  const vmids = (): string =>
    Object.values(loadInventory(sharedDir).guests)
      .map(({ name, vmid }) => `${name}=${vmid}`)
      .toSorted()
      .join(' ');
  return { first, second, sharedDir, push, sync, vmids };
}

test('either node publishes a commit, and one that was down reverts nothing', async (t) => {
  const { first, second, sharedDir, push, sync, vmids } = twoNodes(t);
  push({ 'web.yaml': null, 'db.yaml': guest('db', 102) });
  await sync(second);
  assert.equal(vmids(), 'db=102');
  write(sharedDir, { 'db.yaml': guest('db', 103) });
  await sync(first);
  assert.equal(vmids(), 'db=103');
  const keys = [first, second].flatMap((clone) =>
    syncNotices(
      { ...loadInventory(join(clone, 'inventory')), dir: ALL_NODES_DIRS.inventory },
      clone,
      Date.now(),
    ).map(({ key }) => key),
  );
  assert.deepEqual([keys.length, new Set(keys).size], [2, 1]);

  write(first, { 'inventory/dns.yaml': guest('dns', 104) });
  for (const words of ['add .', 'commit -m dns', 'push']) git(first, ...words.split(' '));
  // Another node has published since this one began.
  await sync(first, { dir: sharedDir, commit: null });
  assert.equal(vmids(), 'db=103');
  await sync(first);
  assert.equal(vmids(), 'db=103 dns=104');
});

test('a node that was overtaken while it waited for the lock publishes nothing', async (t) => {
  const { first, second, sharedDir, push, sync, vmids } = twoNodes(t);
  const [repo, dir] = [openGit(first, { PATH: process.env['PATH'] }, t.signal), join(first, 'inventory')];
  const base = await repo.run('rev-parse', 'HEAD');
  push({ 'db.yaml': guest('db', 102) });
  git(first, 'pull');
  const publish = await planPublication(
    {
      git: repo,
      dir,
      service: await readService(undefined, {}),
      clock: systemClock,
      shared: readSharedInventory(sharedDir),
    },
    { base, commit: await repo.run('rev-parse', 'HEAD'), candidate: dir },
  );
  assert.ok(publish !== null);
  push({ 'db.yaml': guest('db', 103) });
  await sync(second);
  await publish();
  assert.equal(vmids(), 'db=103 web=101');
});

test('edits of the shared files are validated with a commit, and never overwritten', async (t) => {
  const { first, sharedDir, push, sync, vmids } = twoNodes(t);
  write(sharedDir, { 'web.yaml': guest('web', 102) });
  push({ 'db.yaml': guest('db', 102) });
  await assert.rejects(sync(first), { exitCode: 2, message: /102/ });
  push({ 'web.yaml': guest('web', 105) });
  await assert.rejects(sync(first), { exitCode: 4, message: /shared\/web\.yaml/ });
  assert.equal(vmids(), 'web=102');
  execSync(/`(.*)`/.exec(readSyncRecord(first)?.messages.at(-1)?.next ?? '')?.[1] ?? 'false');
  // Another node failed after its first file.
  write(sharedDir, { 'db.yaml': guest('db', 102) });
  await sync(first);
  assert.equal(vmids(), 'db=102 web=105');
});

test('only an operator accepts a forge that has lost a commit, and does so on one node', async (t) => {
  const { first, second, push, sync, vmids } = twoNodes(t);
  const wasDown = `${second}-down`;
  cpSync(second, wasDown, { recursive: true });
  push({ 'db.yaml': guest('db', 102) });
  for (const clone of [first, second]) await sync(clone);
  git(join(first, '../forge'), 'update-ref', 'refs/heads/main', 'main~');
  await assert.rejects(sync(wasDown), /which the forge no longer has/);
  const refusal = await sync(first).catch((error: unknown) => error);
  assert.ok(refusal instanceof ProxwardenError);
  assert.equal(vmids(), 'db=102 web=101');
  follow(textOf(refusal.hint ?? ''));
  for (const clone of [first, second, wasDown]) await sync(clone);
  assert.equal(vmids(), 'web=101');
});
