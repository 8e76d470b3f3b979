/**
 * Tests `install` and `uninstall`: the files that they write and remove, and that systemd accepts the service and rates
 * it as hardened.
 */

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { test, type TestContext } from 'node:test';
import { systemRuntime } from '../../../lib/cli/system-runtime.ts';
import { versionedNodeWarning } from '../../../lib/features/setup/cli/install-plan.ts';
import { assertReadAccess, ensureWriteAccess } from '../../../lib/features/setup/install/access.ts';
import { withManagedHeader } from '../../../lib/features/setup/install/managed-files.ts';
import { REPAIR_SCRIPT } from '../../../lib/features/setup/install/root-owned.ts';
import {
  pathHiddenByPrivateTmp,
  serviceFiles,
  type ServiceConfig,
} from '../../../lib/features/setup/install/service-files.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { InputError } from '../../../lib/util/errors.ts';
import { inProcess } from '../../support/e2e/in-process.ts';
import { told, until } from '../../support/e2e/stage.ts';
import { script, tempFolder } from '../../support/observe/probe-helpers.ts';

const JOB: ServiceConfig = {
  user: 'proxwarden',
  node: '/bin/true',
  program: '/opt/prox warden/dist/proxwarden.js',
  inventory: '/etc/proxwarden/100%',
  state: '/var/lib/proxwarden/$HOME',
  writes: ['/var/lib/proxwarden/$HOME'],
  reads: ['/etc/proxwarden/home.token'],
  allowedHooks: '/usr/bin/a:/usr/bin/b',
  every: null,
  confined: true,
};
const ANALYZE =
  spawnSync('systemd-analyze', ['--version']).status === 0 ? {} : { skip: 'there is no systemd-analyze' };
/** faketime changes the clock of cron alone, so that the test need not wait for a minute. */
const CRON =
  process.getuid?.() === 0 &&
  ['cron', 'faketime'].every((name) => spawnSync('which', [name]).status === 0) &&
  spawnSync('unshare', ['-m', 'true']).status === 0
    ? {}
    : { skip: 'needs root that may unshare mounts, cron and faketime' };

test('systemd accepts the units without warnings, and rates them as hardened', ANALYZE, (t) => {
  const dir = tempFolder(t);
  const files = serviceFiles('systemd', JOB, { clone: JOB.inventory, owner: 'root', service: '/etc/a b' });
  for (const { name, text } of files) writeFileSync(join(dir, name), withManagedHeader(text));
  const units = files.map(({ name }) => join(dir, name));
  const verified = spawnSync('systemd-analyze', ['verify', ...units], { encoding: 'utf8' });
  assert.deepEqual([verified.status, verified.stdout + verified.stderr], [0, '']);
  const rated = spawnSync(
    'systemd-analyze',
    ['security', '--offline=true', '--threshold=25', '--no-pager', units[0] ?? ''],
    { encoding: 'utf8' },
  );
  assert.equal(rated.status, 0, rated.stdout.slice(-300));
});

test('an operation that outlives its run is not killed with it and keeps its /tmp', () => {
  const [service] = serviceFiles('systemd', JOB);
  for (const line of [
    'KillMode=process',
    'TemporaryFileSystem=/tmp:mode=1777,size=64M /var/tmp:mode=1777,size=64M',
  ])
    assert.ok(service?.text.includes(`\n${line}\n`), line);
  assert.doesNotMatch(service?.text ?? '', /^PrivateTmp/m);
  // pct and lvm need this, as root on a node.
  assert.doesNotMatch(
    serviceFiles('systemd', { ...JOB, confined: false })[0]?.text ?? '',
    /Protect|Private|Capabilit|SystemCall/,
  );
});

test(
  'real cron runs the job as the given user, with the given arguments and private files',
  CRON,
  async (t) => {
    const folder = tempFolder(t);
    chmodSync(folder, 0o755);
    const inventory = join(folder, 'in 100% $HOME');
    const [dir, program] = [join(folder, 'cron.d'), join(folder, 'say.sh')];
    mkdirSync(dir);
    writeFileSync(
      program,
      'printf "%s|" "$(id -un)" "$(umask)" "$(ulimit -c)" "$@" > "$5/tmp" && mv "$5/tmp" "$5/ran"\n',
    );
    // Each job has its own second, so the test does not need to wait.
    const jobs = Array.from({ length: 200 }, (_, n) => ({
      ...JOB,
      user: 'nobody',
      node: '/bin/sh',
      program,
      inventory,
      state: join(folder, `state${n}`),
    }));
    const found = jobs.find((job) => serviceFiles('cron', job)[0]?.text.includes(' sleep 0;'));
    assert.ok(found !== undefined);
    mkdirSync(found.state);
    chmodSync(found.state, 0o777);
    for (const { name, text } of serviceFiles('cron', found))
      writeFileSync(join(dir, name), withManagedHeader(text));
    // cron waits for the end of a minute by its own clock, which is set to two seconds before one.
    const ahead = (118 - new Date().getSeconds()) % 60;
    const hidden =
      'mount --bind "$1" /etc/cron.d; mount --bind /dev/null /etc/crontab; mount -t tmpfs none /var/spool/cron; mkdir -m 1730 /var/spool/cron/crontabs; mount -t tmpfs none /run';
    const cron = spawn(
      'unshare',
      ['-m', 'sh', '-ec', `${hidden}; exec faketime -f "+$2" cron -f`, 'sh', dir, `${ahead}s`],
      { stdio: ['ignore', 'inherit', 'inherit'], detached: true },
    );
    // faketime waits for its child, so the whole group is ended.
    t.after(() => process.kill(-(cron.pid ?? Number.NaN), 'SIGKILL'));
    await until(() => existsSync(join(found.state, 'ran')));
    assert.equal(
      readFileSync(join(found.state, 'ran'), 'utf8'),
      [
        'nobody',
        '0077',
        '0',
        'check-and-failover',
        '--inventory',
        inventory,
        '--state',
        found.state,
        '--changes-only',
        '',
      ].join('|'),
    );
  },
);

test('spaces, % and $ in paths reach the command unchanged, and unsupported characters are refused', () => {
  const [service] = serviceFiles('systemd', JOB);
  assert.match(
    service?.text ?? '',
    /^ExecStart=\/bin\/true "\/opt\/prox warden\/dist\/proxwarden\.js" check-and-failover --detach --inventory \/etc\/proxwarden\/100%% --state \/var\/lib\/proxwarden\/\$\$HOME$/m,
  );
  // systemd expands variables only in commands; elsewhere a second $ would be part of the path.
  assert.match(service?.text ?? '', /^ReadWritePaths=\/var\/lib\/proxwarden\/\$HOME$/m);
  const [hooks] = serviceFiles('systemd', { ...JOB, allowedHooks: '/opt/my hooks/100%$a' });
  assert.match(hooks?.text ?? '', /^Environment="PROXWARDEN_ALLOWED_HOOKS=\/opt\/my hooks\/100%%\$a"$/m);
  const [cron] = serviceFiles('cron', JOB);
  const line = cron?.text.split('\n').find((each) => each.startsWith('* * * * * proxwarden ')) ?? '';
  assert.match(line, /'\/etc\/proxwarden\/100\\%'/);
  // Takes the line as cron passes it to the shell. The command only prints its arguments.
  const shell = line
    .slice('* * * * * proxwarden '.length)
    .replaceAll('\\%', '%')
    .replace(/sleep \d+; /, '')
    .replace("exec '/bin/true'", "printf '%s|'")
    .replace(/ 2>&1 \| logger.*$/, '');
  assert.equal(
    spawnSync('/bin/sh', ['-c', shell], { encoding: 'utf8', env: {} }).stdout,
    '/opt/prox warden/dist/proxwarden.js|check-and-failover|--inventory|/etc/proxwarden/100%|--state|/var/lib/proxwarden/$HOME|--changes-only|',
  );
  assert.match(
    serviceFiles('cron', { ...JOB, every: '10s' })[0]?.text ?? '',
    / 'check-and-failover' '--for' '55s' '--every' '10s' '--inventory' /,
  );
  for (const inventory of ['/a\nb', '/a"b', "/a'b", '/a\\b'])
    assert.throws(
      () => serviceFiles('cron', { ...JOB, inventory }),
      /contains characters that cannot be passed/,
    );
  const token = '/tmp/home.token';
  assert.equal(pathHiddenByPrivateTmp('systemd', { ...JOB, reads: [token] }), token);
  assert.equal(pathHiddenByPrivateTmp('cron', { ...JOB, reads: [token] }), null);
  assert.equal(pathHiddenByPrivateTmp('systemd', JOB), null);
  const inHome = serviceFiles('systemd', { ...JOB, reads: ['/home/anna/home.token'] });
  assert.match(inHome[0]?.text ?? '', /^ProtectHome=read-only$/m);
  assert.match(serviceFiles('systemd', JOB)[0]?.text ?? '', /^ProtectHome=true$/m);
  assert.equal(pathHiddenByPrivateTmp('systemd', { ...JOB, state: '/tmp/s', writes: ['/tmp/s'] }), '/tmp/s');
});

test('install warns of a Node.js whose directory an update deletes', () => {
  const lasting = ['/usr/bin/node', '/usr/local/bin/node', '/opt/node22/bin/node', '/snap/bin/node'];
  const versioned = [
    '/snap/node/10245/bin/node',
    '/home/linuxbrew/.linuxbrew/Cellar/node@22/22.11.0_1/bin/node',
    '/home/anna/.nvm/versions/node/v22.11.0/bin/node',
    '/opt/node-v22.11.0-linux-x64/bin/node',
  ];
  assert.deepEqual(
    [...lasting, ...versioned].filter((node) => versionedNodeWarning(node).length > 0),
    versioned,
  );
});

test('--print shows the units even if they cannot be installed, and gives the reason', async (t) => {
  const at = ['--inventory', resolve('inventory/example'), '--state', join(tempFolder(t), 'state')];
  const printed = await inProcess(['install', '--systemd', '--print', ...at]);
  const usual = existsSync('/run/systemd/system') ? '--systemd' : '--cron';
  assert.equal(
    (await inProcess(['install', '--print', ...at])).stdout,
    (await inProcess(['install', usual, '--print', ...at])).stdout,
  );
  assert.equal(printed.code, 0, told(printed));
  assert.match(printed.stdout, /proxwarden\.service\n[^]*ExecStart=[^]*proxwarden\.timer/);
  assert.match(printed.stderr, /private \/tmp; these files cannot be installed/);
  assert.match(printed.stdout, /^ExecStart=.* --for 55s --every 10s /m);
  assert.match(printed.stdout, /^OnUnitActiveSec=1min\n#.*\nOnUnitInactiveSec=10s$/m);
  assert.match(printed.stdout, /^After=.* pve-cluster.service$/m);
  assert.doesNotMatch(printed.stdout, /^(OnCalendar=|(Wants|Requires)=.*pve-cluster)/m);
  const slow = await inProcess(['install', '--systemd', '--print', '--every', '1m', ...at]);
  assert.doesNotMatch(slow.stdout, /--every/);
  assert.match(slow.stderr, /dns has `interval: 10s`.* detected after 3 min instead of 30 s/);
  const installed = await inProcess(['install', '--systemd', '--dir', tempFolder(t), ...at]);
  assert.deepEqual([installed.code, /a private \/tmp/.test(installed.stderr)], [2, true]);
});

test('a command in the process of a test cannot install anything on this machine', async (t) => {
  const at = ['--inventory', resolve('inventory/example'), '--state', tempFolder(t)];
  for (const flags of [['--systemd', ...at], ['--cron', ...at], ['--refresh']]) {
    const { code, stderr } = await inProcess(['install', ...flags]);
    assert.deepEqual([code, /only root may write to \/etc\//.test(stderr)], [2, true], stderr);
  }
});

test('the package and `install` have the same repair', () => {
  assert.ok(readFileSync('scripts/package/debian/postinst', 'utf8').includes(REPAIR_SCRIPT));
});

test('a file that the user cannot read is refused with a hint', async (t) => {
  // A fake of the machine's own program.
  const { dir } = script(t, 'runuser', 'echo /root/proxwarden/dist/proxwarden.js');
  await assert.rejects(
    assertReadAccess({ env: { PATH: dir } }, JOB),
    (error) => error instanceof InputError && /--user root/.test(textOf(error.hint ?? '')),
  );
});

test('a state directory owned by root is handed over, but not one owned by another user', async (t) => {
  if (process.getuid?.() !== 0) return t.skip('needs root');
  const state = join(tempFolder(t), 'state');
  const job = { ...JOB, user: 'nobody', state, writes: [state] };
  const uid = 65_534;
  mkdirSync(state, { mode: 0o700 });
  writeFileSync(join(state, 'state.json'), '{}');
  const named = ensureWriteAccess(systemRuntime(), job, { uid, isUsual: false });
  await assert.rejects(named, /belongs to user 0, not to nobody/);
  await ensureWriteAccess(systemRuntime(), job, { uid, isUsual: true });
  assert.equal(statSync(join(state, 'state.json')).uid, uid);
  chownSync(state, 12_345, 12_345);
  const theirs = ensureWriteAccess(systemRuntime(), job, { uid, isUsual: true });
  await assert.rejects(theirs, /belongs to user 12345, not to nobody/);
});

function place(t: TestContext) {
  const folder = tempFolder(t);
  const [dir, state] = [join(folder, 'cron.d'), join(folder, 'state')];
  mkdirSync(dir);
  const me = process.getuid?.() === 0 ? 'root' : (process.env['USER'] ?? 'root');
  const args = ['--cron', '--dir', dir];
  const at = ['--inventory', resolve('inventory/example'), '--state', state];
  return {
    dir,
    state,
    file: join(dir, 'proxwarden'),
    install: (...more: string[]) => inProcess(['install', ...args, ...at, '--user', me, ...more]),
    uninstall: () => inProcess(['uninstall', ...args]),
  };
}

test('a second install changes nothing, and uninstall removes only what install wrote', async (t) => {
  const { dir, state, file, install, uninstall } = place(t);
  const first = await install();
  assert.equal(first.code, 0, told(first));
  const { mtimeMs, mode } = statSync(file);
  assert.equal(mode & 0o777, 0o644);
  writeFileSync(join(dir, 'other'), 'mine');
  writeFileSync(join(state, 'notes'), 'mine');
  const second = await install();
  assert.deepEqual([second.code, second.stdout.includes('nothing to change')], [0, true]);
  assert.equal(statSync(file).mtimeMs, mtimeMs);
  assert.equal((await uninstall()).code, 0);
  assert.deepEqual([readdirSync(dir), readdirSync(state)], [['other'], ['inventory.json', 'notes']]);
  const again = await uninstall();
  assert.deepEqual([again.code, again.stdout.startsWith('ProxWarden is not installed')], [0, true]);
});

test('a second install keeps the interval unless another one is given', async (t) => {
  const { file, install } = place(t);
  const paces: (string | undefined)[] = [];
  for (const flags of [['--every', '1m'], [], ['--every', '20s'], []]) {
    assert.equal((await install(...flags)).code, 0);
    paces.push(/'--every' '(\w+)'/.exec(readFileSync(file, 'utf8'))?.[1]);
  }
  assert.deepEqual(paces, [undefined, undefined, '20s', '20s']);
});

test('a second install without flags keeps the user and the state directory', async (t) => {
  const { dir, file, install } = place(t);
  assert.equal((await install()).code, 0);
  const before = readFileSync(file, 'utf8');
  const bare = ['install', '--cron', '--dir', dir, '--inventory', resolve('inventory/example')];
  const again = await inProcess(bare);
  assert.deepEqual([again.code, /nothing to change/.test(again.stdout)], [0, true], told(again));
  assert.equal(readFileSync(file, 'utf8'), before);
});

test('an unrelated or edited file is neither overwritten nor removed', async (t) => {
  const { file, install, uninstall } = place(t);
  for (const text of ['* * * * * root mine\n', withManagedHeader('a\n').replace('\na\n', '\nb\n')]) {
    writeFileSync(file, text);
    assert.deepEqual([(await install()).code, (await uninstall()).code], [4, 4]);
    assert.equal(readFileSync(file, 'utf8'), text);
  }
  // A file of an older version is updated.
  writeFileSync(file, withManagedHeader('older\n'));
  assert.equal((await install()).code, 0);
  assert.doesNotMatch(readFileSync(file, 'utf8'), /older/);
});

test('invalid options are refused before anything is written, and --print writes nothing', async (t) => {
  const { dir, state, install } = place(t);
  const printed = await install('--print');
  assert.equal(printed.code, 0, told(printed));
  assert.match(printed.stdout, /^# .*cron\.d\/proxwarden\n# Made by `proxwarden install`/);
  for (const [words, says] of [
    [['--systemd'], /use either --systemd or --cron/],
    [['--user', 'nosuch-user'], /the user nosuch-user does not exist/],
    [['--user', '-x'], /is not a valid user name|needs a value/],
    [['--inventory', '/nowhere'], /does not exist/],
    [['--every', '2m'], /--every 2m is longer than --for 55s/],
    [['--dir', '/nowhere/at/all'], /cannot write .*ENOENT/],
  ] as const) {
    const ran = await install(...words);
    assert.equal(ran.code, 2, told(ran));
    assert.match(ran.stderr, says);
  }
  assert.deepEqual(readdirSync(dir), []);
  assert.ok(!readdirSync(join(state, '..')).includes('inventory'));
});
