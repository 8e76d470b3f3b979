/** The scripts that copy an archive, with the real rsync between two local directories. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { isCopiedOrOwn, notesOfCopiedArchive } from '../../lib/decide/backups/notes.ts';
import { systemClock } from '../../lib/util/clock.ts';
import { pollUntil } from '../../lib/util/poll.ts';
import { LOCAL_SSH, MIB, TwoDirectories } from '../integration/shell/copy-nodes.ts';
import { mountTmpfs, scratchFolder } from '../scratch.ts';

const skip = spawnSync('rsync', ['--version']).status === 0 ? false : 'rsync is not installed';
/** An archive of 4 MiB takes a minute at this rate. */
const SLOW = { bytesPerSecond: 64 * 1024 };

const GREETING = LOCAL_SSH.replace('exec sh', 'echo Welcome\nexec sh');
const CHANGED_KEY = `#!/bin/sh
printf '%s\\r\\n' @@@@@@@@ '@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @' 'Host key verification failed.' >&2
exit 255`;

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
  test('the temporary files of one backup are deleted by their names, whatever their dates', async (t) => {
    const nodes = directories(t);
    const stem = 'vzdump-lxc-101-2026_11_22-00_30_05';
    const kept = [
      'other.dat',
      `${stem}.tar.zst`,
      `${stem.replace('_22', '_25')}.tar.dat`,
      `${stem.replace('101', '1012')}.tar.dat`,
    ];
    mkdirSync(join(nodes.to, `${stem}.tmp`, 'etc'), { recursive: true });
    for (const name of [...kept, `${stem}.tar.dat`]) writeFileSync(join(nodes.to, name), '');
    for (const name of kept) utimesSync(join(nodes.to, name), 1, 1);
    assert.deepEqual(await nodes.status(), { kind: 'idle' });
    const [from, to] = [Date.UTC(2026, 10, 21) / 1000, Date.UTC(2026, 10, 23) / 1000];
    await nodes.run({ kind: 'delete-partial-backup', directory: nodes.to, vmid: 101, from, to });
    assert.deepEqual(filesOf(nodes).toSorted(), kept);
  });

  test('it ends when the thin pool of its volume falls below the reserve', async (t) => {
    const nodes = directories(t);
    nodes.setProgram('findmnt', '#!/bin/sh\necho 252:7');
    nodes.setProgram(
      'lvs',
      '#!/bin/sh\ncase $* in *pool_lv*) echo Vwi 252 7 pve data ;; *) echo 1000 99.00 ;; esac',
    );
    await nodes.start({ ...nodes.archive(101, 3), bytesPerSecond: 10_240, poolReserveBytes: 11 });
    assert.match(JSON.stringify(await nodes.end()), /failed.*thin pool/);
    assert.deepEqual(filesOf(nodes), []);
  });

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
    [
      'the host key has changed',
      /^the SSH host key of pve1 has changed$/,
      (nodes) => nodes.setSsh(CHANGED_KEY),
    ],
    [
      'the login prints a greeting',
      /^root's shell on pve1 prints a greeting/,
      (nodes) => nodes.setSsh(GREETING),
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
    nodes.setSsh('#!/bin/sh\ncase $* in *" sh") echo 100 ;; esac');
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
    nodes.setSsh(GREETING);
    assert.deepEqual(await nodes.run(check), {
      kind: 'not-sent',
      why: "root's shell on pve1 prints a greeting, which breaks rsync",
      hint: 'put the line `case $- in *i*) ;; *) return ;; esac` at the top of /root/.bashrc on pve1',
    });
    // What goes to standard error does not disturb rsync.
    nodes.setSsh(GREETING.replace('Welcome', 'Welcome >&2'));
    assert.equal((await nodes.run(check)).kind, 'ended');
  });

  test('any notes are copied', async (t) => {
    for (const notes of [
      'x'.repeat(200_000),
      'a\0b\ud800',
      `${'\0'.repeat(200_000)} (copied from pve3 by ProxWarden)`,
    ]) {
      const nodes = directories(t);
      const copy = { ...nodes.archive(101, 1), notes: notesOfCopiedArchive(notes, 'pve1') };
      assert.deepEqual([await nodes.start(copy), await nodes.end()], ['started', { kind: 'idle' }]);
      assert.ok(isCopiedOrOwn(readFileSync(join(nodes.to, `${copy.name}.notes`), 'utf8')));
    }
  });

  test('two nodes have the same directory only if one sees the file of the other', async (t) => {
    const nodes = directories(t);
    const compare = async (directory: string): Promise<string> => {
      const other = { node: 'pve1', host: '127.0.0.1', directory };
      const result = await nodes.run({ kind: 'compare-directories', directory: nodes.to, other });
      return result.kind === 'ended' ? result.output : result.kind;
    };
    nodes.setSsh(GREETING);
    assert.deepEqual(
      [await compare(nodes.to), await compare(nodes.from), await compare('/missing')],
      ['same', 'separate', 'not-sent'],
    );
    nodes.setSsh(CHANGED_KEY);
    assert.deepEqual([await compare(nodes.to), readdirSync(nodes.to)], ['not-sent', []]);
  });
});

describe('a directory that another user can write to', { skip, concurrency: true }, () => {
  /** A directory outside the storage, with the names that the scripts use. */
  function outside({ from }: TwoDirectories) {
    const dir = join(from, 'outside');
    const files = ['lock', 'job', 'error', 'stop', 'data/file'];
    mkdirSync(join(dir, 'data'), { recursive: true });
    for (const file of files) writeFileSync(join(dir, file), 'precious');
    const assertIntact = (): void => {
      assert.equal(readdirSync(dir, { recursive: true }).length, files.length + 1);
      for (const file of files) assert.equal(readFileSync(join(dir, file), 'utf8'), 'precious');
    };
    return { dir, assertIntact };
  }

  for (const link of [
    '.proxwarden',
    ...['lock', 'job', 'error', 'stop', 'data'].map((name) => `.proxwarden/${name}`),
    'NAME.notes',
  ])
    test(`the link ${link} is not followed, and the archive arrives`, async (t) => {
      const nodes = directories(t);
      const [copy, { dir, assertIntact }] = [nodes.archive(101, 1), outside(nodes)];
      chmodSync(nodes.to, 0o777);
      if (link.includes('/')) mkdirSync(join(nodes.to, '.proxwarden'));
      symlinkSync(
        join(dir, link === 'NAME.notes' ? 'job' : link.slice('.proxwarden'.length)),
        join(nodes.to, link.replace('NAME', copy.name)),
      );
      assert.deepEqual([await nodes.start(copy), await nodes.end()], ['started', { kind: 'idle' }]);
      assert.ok(existsSync(join(nodes.to, copy.name)));
      assertIntact();
    });

  test('a directory that is replaced during the copy is not followed', async (t) => {
    const nodes = directories(t);
    const [copy, { dir, assertIntact }] = [nodes.archive(101, 1), outside(nodes)];
    const [work, go] = [join(nodes.to, '.proxwarden'), join(nodes.from, 'go')];
    nodes.setSsh(
      LOCAL_SSH.replace(
        'exec sh',
        `timeout 60 sh -c 'until [ -e "$0" ]; do sleep 0.1; done' '${go}'\nexec sh`,
      ),
    );
    assert.equal(await nodes.start(copy), 'started');
    renameSync(work, `${work}-moved`);
    symlinkSync(dir, work);
    writeFileSync(go, '');
    await until(() => existsSync(join(nodes.to, copy.name)) && !existsSync(`${work}-moved/data`));
    assertIntact();
  });

  test('a link in the path is followed only if nobody else can replace it', async (t) => {
    const nodes = directories(t);
    const [copy, { dir, assertIntact }] = [nodes.archive(101, 1), outside(nodes)];
    const [open, closed] = [join(nodes.to, 'open'), join(nodes.to, 'closed')];
    for (const each of [open, closed, join(open, 'below')]) mkdirSync(each, { mode: 0o755 });
    for (const each of [join(nodes.to, '..'), nodes.to]) chmodSync(each, 0o755);
    chmodSync(open, 0o777);
    symlinkSync(dir, join(open, 'dump'));
    symlinkSync('../open/dump', join(closed, 'indirect'));
    symlinkSync('../closed', join(closed, 'dump'));
    for (const directory of [join(open, 'dump'), join(closed, 'indirect')])
      assert.match(await nodes.start({ ...copy, directory }), /has a link that another user can replace/);
    assertIntact();
    assert.equal(await nodes.start({ ...copy, directory: join(closed, 'dump') }), 'started');
    await until(() => existsSync(join(closed, copy.name)) && !existsSync(join(closed, '.proxwarden/data')));
    const all = [closed, open, join(open, 'below'), join(closed, 'dump'), join(closed, 'indirect')];
    assert.deepEqual(await nodes.run({ kind: 'find-replaceable', directories: all }), {
      kind: 'ended',
      exitCode: 0,
      output: '1\n2\n4',
    });
  });
});
