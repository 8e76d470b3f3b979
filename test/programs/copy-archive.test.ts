/** The scripts that copy an archive, with the real rsync between two local directories. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { systemClock } from '../../lib/util/clock.ts';
import { pollUntil } from '../../lib/util/poll.ts';
import { LOCAL_SSH, MIB, TwoDirectories } from '../integration/shell/copy-nodes.ts';
import { mountTmpfs, scratchFolder } from '../scratch.ts';

const skip = spawnSync('rsync', ['--version']).status === 0 ? false : 'rsync is not installed';
/** An archive of 4 MiB takes a minute at this rate. */
const SLOW = { bytesPerSecond: 64 * 1024 };

function directories(t: TestContext, to?: string): TwoDirectories {
  const root = scratchFolder('copy');
  t.after(() => rmSync(root, { recursive: true, force: true }));
  return new TwoDirectories(root, to);
}

/** What Proxmox VE would list, and the partial files. */
function filesOf({ to }: TwoDirectories): string[] {
  const data = join(to, '.proxwarden', 'data');
  return [
    ...readdirSync(to).filter((name) => !name.startsWith('.')),
    ...(existsSync(data) ? ['partial'] : []),
  ];
}

async function until(isDone: () => boolean): Promise<void> {
  const polling = { what: 'the copy', everyMs: 50, limitMs: 60_000, read: isDone, isDone: Boolean };
  assert.ok(await pollUntil(systemClock, undefined, polling));
}

describe('copying an archive', { skip, concurrency: true }, () => {
  test('it arrives with its log and notes, without its protection, and only once', async (t) => {
    const nodes = directories(t);
    const copy = nodes.archive(101, 3);
    writeFileSync(join(nodes.from, `${copy.name}.protected`), '');
    assert.equal(await nodes.start(copy), 'started');
    assert.deepEqual(await nodes.end(), { kind: 'idle' });
    assert.deepEqual(filesOf(nodes), [
      copy.name.replace('.tar.zst', '.log'),
      copy.name,
      `${copy.name}.notes`,
    ]);
    assert.ok(readFileSync(join(nodes.to, copy.name)).equals(readFileSync(join(nodes.from, copy.name))));
    assert.equal(readFileSync(join(nodes.to, `${copy.name}.notes`), 'utf8'), `${copy.notes}\n`);
    assert.equal(await nodes.start(copy), 'present');
  });

  const FAILURES: readonly (readonly [string, RegExp, (nodes: TwoDirectories, name: string) => void])[] = [
    ['the source is gone', /pve1 no longer has/, ({ from }, name) => rmSync(join(from, name))],
    [
      'the source is truncated',
      /^5 bytes arrived/,
      ({ from }, name) => writeFileSync(join(from, name), 'short'),
    ],
    [
      'the login fails',
      /Host key/,
      (nodes) => nodes.setSsh('#!/bin/sh\necho Host key verification failed. >&2\nexit 255'),
    ],
    ['nothing arrives', /no data arrived for 3 s/, (nodes) => nodes.setSsh('#!/bin/sh\nexec sleep 60')],
    [
      'it cannot be flushed to the disk',
      /fsync failed/,
      (nodes) =>
        nodes.setProgram(
          'rsync',
          '#!/bin/sh\n"$(PATH=${PATH#*:} command -v rsync)" "$@" || exit\ncase $* in *--fsync*) echo fsync failed; exit 23 ;; esac',
        ),
    ],
    [
      'the data is changed on its way',
      /./,
      // Changes one byte value after the first block, which leaves the handshake intact.
      (nodes) =>
        nodes.setSsh(
          LOCAL_SSH.replace(
            'exec sh -c "$*"',
            `sh -c "$*" | perl -e '$|=1; while (sysread STDIN, $_, 65536) { substr($_, 1000, 1) ^= "x" if length > 2000; print }'`,
          ),
        ),
    ],
  ];
  for (const [name, why, spoil] of FAILURES)
    test(`it leaves no file if ${name}`, async (t) => {
      const nodes = directories(t);
      const copy = { ...nodes.archive(101, 2), stallSeconds: name === 'nothing arrives' ? 3 : 60 };
      spoil(nodes, copy.name);
      assert.equal(await nodes.start(copy), 'started');
      const end = await nodes.end();
      assert.match(end.kind === 'failed' && end.name === copy.name ? end.why : '', why);
      assert.deepEqual(filesOf(nodes), []);
    });

  test('it takes at most half of the link', async (t) => {
    const nodes = directories(t);
    // The source reports a port of 100 Mbit/s.
    nodes.setSsh('#!/bin/sh\necho 100');
    nodes.setProgram('rsync', '#!/bin/sh\necho "$*" | grep -o "bwlimit=[0-9]*"; exit 1');
    await nodes.start(nodes.archive(101, 1));
    assert.match(JSON.stringify(await nodes.end()), /"bwlimit=6100"/);
  });

  test('one copy runs at a time, and an urgent one ends a background copy', async (t) => {
    const nodes = directories(t);
    const [slow, other] = [{ ...nodes.archive(101, 4), ...SLOW }, nodes.archive(102, 1)];
    assert.equal(await nodes.start(slow), 'started');
    assert.deepEqual(await nodes.status(), { kind: 'running', name: slow.name });
    assert.equal(await nodes.start(other), 'busy');
    assert.equal(await nodes.start({ ...slow, isUrgent: true }), 'busy');
    assert.equal(await nodes.start({ ...other, isUrgent: true }), 'started');
    assert.deepEqual(await nodes.end(), { kind: 'idle' });
    assert.deepEqual(
      filesOf(nodes).filter((file) => file.endsWith('.zst')),
      [other.name],
    );
  });

  test('a killed copy is not listed, and its partial file is deleted', async (t) => {
    const nodes = directories(t);
    const copy = { ...nodes.archive(101, 4), ...SLOW };
    const [partial, cut] = [join(nodes.to, '.proxwarden', 'data', copy.name), join(nodes.from, 'cut')];
    // Kills the process group of the copy, as a power cut would.
    const killer = `(while [ ! -e '${cut}' ]; do sleep 0.1; done; kill -KILL 0) </dev/null >/dev/null 2>&1 &`;
    nodes.setSsh(LOCAL_SSH.replace('shift\nexec', `shift\ncase $* in rsync*) ${killer} esac\nexec`));
    await nodes.start(copy);
    await until(() => existsSync(partial));
    assert.deepEqual(filesOf(nodes), ['partial']);
    writeFileSync(cut, '');
    assert.deepEqual(await nodes.end(), { kind: 'idle' });
    assert.deepEqual(filesOf(nodes), []);
  });

  test('the reserve is checked before the copy, and while it runs', async (t) => {
    const disk = mountTmpfs(t, 'size=16m');
    if ('why' in disk) return t.skip(disk.why);
    const nodes = directories(t, disk.dir);
    const copy = { ...nodes.archive(101, 4), ...SLOW };
    assert.match(await nodes.start({ ...copy, reserveBytes: 13 * MIB }), /would use the reserve/);
    assert.equal(await nodes.start({ ...copy, reserveBytes: 8 * MIB }), 'started');
    writeFileSync(join(disk.dir, '.job'), Buffer.alloc(9 * MIB));
    assert.match(JSON.stringify(await nodes.end()), /fell below its reserve/);
    assert.deepEqual(filesOf(nodes), []);
  });

  test('the check names a login that fails', async (t) => {
    const nodes = directories(t);
    const check = { kind: 'check-copying', source: { node: 'pve1', host: '127.0.0.1' } } as const;
    assert.equal((await nodes.run(check)).kind, 'ended');
    nodes.setSsh('#!/bin/sh\necho Permission denied >&2\nexit 255');
    assert.match(
      JSON.stringify(await nodes.run(check)),
      /cannot log in to pve1 over SSH \(Permission denied\)/,
    );
  });
});
