/** Tests the inventory cache: it equals a freshly loaded inventory, or is not used. */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  existsSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { openCachedInventory, type InventoryCacheOptions } from '../../../lib/inventory/cache.ts';
import { InventoryError, loadInventory } from '../../../lib/inventory/load.ts';
import type { Inventory } from '../../../lib/model/inventory/inventory.ts';
import { folder } from '../../support/inventory/folder.ts';
import { FULL, HOOKS, LAB } from './full.ts';

interface Kept {
  readonly dir: string;
  readonly file: string;
  /** Adds a warning to the cached inventory. */
  readonly mark: () => void;
  readonly open: (more?: Partial<InventoryCacheOptions> & { readonly keep?: boolean }) => Promise<Inventory>;
}

const MARK = 'kept by the last run';

/** Opens a directory once, and returns its cache. */
async function kept(t: TestContext): Promise<Kept> {
  const dir = folder(t, { 'home.yaml': FULL, 'lab.yml': LAB, ...HOOKS });
  const state = folder(t, {});
  chmodSync(state, 0o700);
  const file = join(state, 'inventory.json');
  const open: Kept['open'] = async ({ keep = true, ...more } = {}) => {
    const opened = await openCachedInventory(dir, { env: {}, file, build: 'one', ...more });
    if (keep) opened.saveCache();
    return opened.inventory;
  };
  assert.deepEqual(await open(), loadInventory(dir));
  return {
    dir,
    file,
    open,
    mark: () => rewrite(file, (json) => json.replace(/"warnings":\[[^\]]*\]/, `"warnings":["${MARK}"]`)),
  };
}

/** Changes the cache, and gives it a matching digest. If the change shows up, the cache was used. */
function rewrite(file: string, change: (json: string) => string): void {
  const text = readFileSync(file, 'utf8');
  const json = change(text.slice(text.indexOf('\n') + 1));
  writeFileSync(file, `${createHash('sha256').update(json).digest('hex')}\n${json}`);
}

const isKept = (inventory: Inventory): boolean => inventory.warnings.includes(MARK);

test('the cache is used, and equals the loaded inventory', async (t) => {
  const { dir, open, mark, file } = await kept(t);
  const fresh: unknown = JSON.parse(JSON.stringify(loadInventory(dir)));
  assert.deepEqual(await open(), fresh);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  mark();
  assert.ok(isKept(await open()));
  assert.ok(isKept(await open({ keep: false })));
});

test('no cache is written unless requested, when run from source, or without a state directory', async (t) => {
  const { dir, file, open } = await kept(t);
  rmSync(file);
  await open({ keep: false });
  await open({ build: null });
  await open({ file: null });
  await open({ file: join(dir, 'missing', 'inventory.json') });
  assert.equal(existsSync(file), false);
});

test(
  'root writes no cache into another user’s state directory',
  { skip: process.getuid?.() !== 0 },
  async (t) => {
    const { file, open } = await kept(t);
    rmSync(file);
    chownSync(dirname(file), 65_534, 65_534);
    await open();
    assert.equal(existsSync(file), false);
  },
);

const CHANGES: Readonly<Record<string, (kept: Kept) => Partial<InventoryCacheOptions> | void>> = {
  'a file': ({ dir }) => writeFileSync(join(dir, 'home.yaml'), FULL.replace('vmid: 101', 'vmid: 102')),
  'one letter of a comment': ({ dir }) => writeFileSync(join(dir, 'lab.yml'), `${LAB}#\n`),
  'a new file': ({ dir }) =>
    writeFileSync(join(dir, 'more.yaml'), LAB.replaceAll('lab', 'more').replaceAll('9.0.1', '9.0.2')),
  'a program that has become a link': ({ dir }) => {
    const hook = join(dir, 'hooks', 'notify');
    rmSync(hook);
    symlinkSync('check_dns', hook);
  },
  'the list of allowed hooks': () => ({ env: { PROXWARDEN_ALLOWED_HOOKS: '/usr/bin/true' } }),
  'the ProxWarden build': () => ({ build: 'two' }),
};

for (const [what, change] of Object.entries(CHANGES))
  test(`the cache is rebuilt after a change: ${what}`, async (t) => {
    const all = await kept(t);
    all.mark();
    const options = change(all) ?? {};
    const now = await all.open(options);
    assert.deepEqual(now, loadInventory(all.dir, { env: options.env ?? {} }));
    all.mark();
    assert.ok(isKept(await all.open(options)), 'the cache was not rebuilt');
  });

test('an inventory that has become invalid is refused although its YAML files are unchanged', async (t) => {
  for (const spoil of [
    (dir: string): void => chmodSync(join(dir, 'hooks', 'notify'), 0o644),
    (dir: string): void => rmSync(join(dir, 'hooks', 'check_dns')),
    (dir: string): void => {
      rmSync(join(dir, 'hooks', 'notify'));
      symlinkSync('/usr/bin/true', join(dir, 'hooks', 'notify'));
    },
    (dir: string): void => symlinkSync('home.yaml', join(dir, 'link.yaml')),
  ]) {
    const { dir, open } = await kept(t);
    spoil(dir);
    await assert.rejects(open(), InventoryError);
  }
});

test('a cache is not used if it is damaged or others can write to its directory', async (t) => {
  const { dir, file, open, mark } = await kept(t);
  const fresh = loadInventory(dir);
  mark();
  const whole = readFileSync(file);
  for (const at of [0, 63, 64, 65, 200, whole.length - 1]) {
    const damaged = Buffer.from(whole);
    damaged[at] = (damaged[at] ?? 0) ^ 1;
    writeFileSync(file, damaged);
    assert.deepEqual(await open({ keep: false }), fresh, `byte ${at}`);
  }
  for (const text of ['', '\n', 'x', `${createHash('sha256').update('').digest('hex')}\n`]) {
    writeFileSync(file, text);
    assert.deepEqual(await open({ keep: false }), fresh, JSON.stringify(text));
  }
  writeFileSync(file, whole);
  assert.ok(isKept(await open()));
  chmodSync(join(file, '..'), 0o770);
  assert.deepEqual(await open({ keep: false }), fresh);
});
