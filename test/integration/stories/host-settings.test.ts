/** Guests with tunnels, shares, devices and files of their node fail over and back. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';

const NAS = '10.0.0.9:/export/media';
const TUNNEL = {
  'lxc.cgroup2.devices.allow': 'c 10:200 rwm',
  'lxc.mount.entry': '/dev/net/tun dev/net/tun none bind,create=file',
};
const GPU = { dev0: '/dev/dri/card0,gid=44' };
const FILMS = { mp0: '/mnt/media/films,mp=/films' };
const SHARES = `shares: { /mnt/media/films: '${NAS}/films' }`;
const DOWN = ['cron', 'kill pve1', 'cron 2'];
const FAIL_OVER = 'run failover web --confirm-off pve1';
const FAIL_BACK = 'run failback web --yes --original-vmid';

interface Case extends Pick<Home, 'kind' | 'config'> {
  /** Lines whose value differs in each copy. */
  readonly extra?: Home['config'];
  readonly rules?: string;
  readonly via?: string;
  /** What pve2 and pve3 have. pve1 has everything. */
  readonly target?: { paths?: string[]; shares?: Record<string, string> };
}

function homeOf({ rules = '', via = 'auto', target, extra, ...guest }: Case): Home {
  const shares = { '/mnt/media': NAS };
  const others = ['pve2', 'pve3'].map((name) => ({ name, cpus: 2, paths: [], shares, ...target }));
  return {
    ...guest,
    config: { ...guest.config, ...extra },
    world: { drills: true, nodes: [{ name: 'pve1', cpus: 8, shares }, ...others] },
    failover: `restoreVia: ${via}, ${rules}`,
    more: `nodes: { pve1: { fence: [manual] } }\n${via === 'api' ? '' : 'shell: { ssh: {} }'}`,
  };
}

/** Asserts lines of the running copy's config. An empty value: it lacks the key. */
function runsWith(place: string, config: Home['config'] = {}): StoryStep {
  return async (stage) => {
    assert.deepEqual(
      stage.labs.running().map(({ node, vmid }) => `${node}/${vmid}`),
      [place],
    );
    const [node = '', vmid] = place.split('/');
    let text = '';
    for (const directory of ['lxc', 'qemu-server']) {
      const reply = await stage.run(
        stage.lab.shell(node, { kind: 'read-config', path: `nodes/${node}/${directory}/${vmid}.conf` }),
      );
      if (reply.kind === 'ended') text = reply.output;
    }
    for (const [key, value] of Object.entries(config)) {
      const values = text
        .split('\n')
        .flatMap((line) => (line.startsWith(`${key}: `) ? [line.slice(key.length + 2)] : []));
      assert.equal(values.join('\n'), value, key);
    }
  };
}

/** `away`: the lines that differ on pve2. `lacks`: the name of that loss. */
const ROUND_TRIPS: Record<string, Case & { away?: Home['config']; lacks?: string; isRoot?: true }> = {
  'a feature': { config: { features: 'keyctl=1' } },
  'a tunnel in a privileged container': { config: { ...TUNNEL, unprivileged: '' }, isRoot: true },
  'a subdirectory of a share': { config: FILMS, rules: SHARES, isRoot: true },
  'a device that the target has': {
    config: GPU,
    rules: 'runWithout: [dev0]',
    target: { paths: ['/dev/dri/card0'] },
  },
  'a device under acceptLoss': {
    config: GPU,
    rules: 'acceptLoss: [dev0]',
    away: { dev0: '' },
    lacks: 'dev0',
  },
  'a raw device next to a tunnel': {
    config: {
      ...TUNNEL,
      'lxc.mount.entry': `${TUNNEL['lxc.mount.entry']}\n/dev/ttyUSB0 dev/ttyUSB0 none bind`,
    },
    rules: 'runWithout: [/dev/ttyUSB0]',
    away: TUNNEL,
    lacks: '.dev.ttyUSB0',
    isRoot: true,
  },
  'an optional device': {
    config: { 'lxc.mount.entry': '/dev/nvidia0 dev/nvidia0 none bind,optional' },
    rules: 'runWithout: [/dev/nvidia0]',
    lacks: '.dev.nvidia0',
    isRoot: true,
  },
  'a local mount whose path the target also has': {
    config: { ...FILMS, mp1: '/srv/data,mp=/data' },
    rules: `${SHARES}, runWithout: [mp1]`,
    target: { paths: ['/srv/data'] },
    away: { mp1: '' },
    lacks: 'mp1',
    isRoot: true,
  },
  'a hookscript': {
    config: { hookscript: 'local:snippets/hook.sh' },
    rules: 'runWithout: [hookscript]',
    away: { hookscript: '' },
    lacks: 'hookscript',
  },
  'the hardware and files of a VM': {
    kind: 'qemu',
    extra: { ide2: 'local:101/vm-101-cloudinit.qcow2,media=cdrom' },
    config: {
      usb0: 'host=1234:0001',
      hostpci0: '0000:00:02',
      sockets: '2',
      cores: '4',
      vcpus: '6',
      ide0: 'local:iso/setup.iso,media=cdrom',
      cicustom: 'user=local:snippets/user.yaml',
    },
    rules: 'runWithout: [usb0, hostpci0, cicustom], fewerCores: true',
    away: {
      usb0: 'spice',
      cicustom: '',
      hostpci0: '',
      sockets: '1',
      cores: '2',
      vcpus: '2',
      ide0: 'none,media=cdrom',
    },
    lacks: 'usb0, hostpci0, cicustom .*, ide0',
  },
  'an image, without a shell': {
    kind: 'qemu',
    via: 'api',
    config: { ide0: 'local:iso/setup.iso,media=cdrom' },
    away: { ide0: 'none,media=cdrom' },
    lacks: 'ide0',
  },
};

for (const [title, { away, lacks, isRoot, ...given }] of Object.entries(ROUND_TRIPS))
  test(`fails over and back with ${title}`, () => {
    const named =
      lacks === undefined ? 'expect not said /(would lack|copy lacks)/' : `expect said /lacks?\\s+${lacks}/`;
    return playHome(homeOf(given), [
      'run audit',
      named,
      ...DOWN,
      FAIL_OVER,
      'expect exit 0',
      named,
      `expect ${Number(isRoot ?? false)} calls of /pct restore/`,
      runsWith('pve2/1000101', { ...given.config, ...away }),
      'revive pve1',
      'cron 3',
      `expect ${lacks === undefined ? 0 : 1} mails of /copy lacks/`,
      'run status',
      named,
      FAIL_BACK,
      'expect exit 0',
      'expect not said /lack/',
      runsWith('pve1/101', given.config),
    ]);
  });

for (const title of ['a device under acceptLoss', 'a hookscript', 'the hardware and files of a VM'])
  test(`a test copy runs without ${title}`, () =>
    playHome(homeOf(ROUND_TRIPS[title] ?? {}), [
      'cron',
      'run drill web',
      'expect exit 0',
      'expect said /tested without .*(dev0|hookscript|cicustom.*vCPUs)/',
    ]));

const REFUSALS: Record<string, Case> = {
  'the node lacks .dev.dri.card0': { config: GPU },
  'the node lacks local:snippets': { config: { hookscript: 'local:snippets/hook.sh' } },
  'which is not backed up': { config: FILMS },
  'is not mounted': {
    config: { 'lxc.mount.entry': '/mnt/media/films films none bind,optional' },
    rules: SHARES,
    target: { shares: { '/mnt/media/films': '' } },
  },
  'is the share .* instead of': {
    config: FILMS,
    rules: SHARES,
    target: { shares: { '/mnt/media': '10.0.0.9:/export/other' } },
  },
  'is an empty directory': {
    config: { mp0: '/mnt/media,mp=/media,shared=1' },
    via: 'shell',
    target: { shares: { '/mnt/media': '' } },
  },
  'the token lacks VM.Config.CPU': {
    kind: 'qemu',
    via: 'api',
    config: { cores: '4' },
    rules: 'fewerCores: true',
  },
};

for (const [reason, given] of Object.entries(REFUSALS))
  test(`predicts the refusal, and restores nothing: ${reason}`, () =>
    playHome(homeOf(given), [
      'expect audit web stays-down',
      ...DOWN,
      FAIL_OVER,
      `expect said /${reason}/`,
      'expect copies web 1',
    ]));

test('a share that is unmounted after the restore sends the guest to the next node', () =>
  playHome(homeOf({ config: FILMS, rules: SHARES }), [
    ...DOWN,
    'after /GET .nodes.pve2.lxc.1000101.config/: unmount /mnt/media from pve2',
    FAIL_OVER,
    'expect said /refusing to start .* is not mounted/',
    runsWith('pve3/1000101', FILMS),
  ]));

test('a token’s restore names the tunnel that it drops', () =>
  playHome(homeOf({ config: TUNNEL, via: 'api' }), [
    ...DOWN,
    FAIL_OVER,
    'expect said /the copy lacks .*dev.net.tun/',
  ]));

test('audit sees that a share fails with the guest’s node', () => {
  const share = '10.0.0.11:/tank';
  const home = homeOf({
    config: FILMS,
    rules: `shares: { /mnt/media/films: '${share}' }`,
    target: { shares: { '/mnt/media/films': share } },
  });
  return playHome(home, ['run audit', 'expect said /stay down: the server of the share .* runs on pve1/']);
});

test('a test copy gets no share or tunnel', () =>
  playHome(homeOf({ config: { ...FILMS, ...TUNNEL }, rules: SHARES }), [
    'cron',
    'run drill web',
    'expect exit 0',
    'expect said /mp0.*raw LXC settings/',
    'expect 0 calls of /pct restore|edit-config/',
  ]));

const edit = (from: string, to: string) => (stage: Stage) =>
  stage.inventory(readFileSync(join(stage.folder, 'inventory/home.yaml'), 'utf8').replace(from, to));
const addStandby = edit('vmid: 101,', 'vmid: 101, standby: { node: pve2 },');

test('a standby from before the root shell, which lacks the tunnel, is not used', () => {
  const home = homeOf({ config: TUNNEL, via: 'api' });
  return playHome({ ...home, more: `${home.more}shell: { ssh: {} }` }, [
    addStandby,
    'cron',
    'run standby web',
    'expect exit 0',
    edit('restoreVia: api', 'restoreVia: auto'),
    ...DOWN.slice(1),
    `${FAIL_OVER} --dry-run`,
    'expect said /the standby lacks lxc/',
    FAIL_OVER,
    runsWith('pve2/1000101', TUNNEL),
  ]);
});

const WITHOUT_GPU = homeOf({ config: GPU, rules: 'runWithout: [dev0]' });

test('a device returns after two moves, and an edit that was interrupted', () =>
  playHome(WITHOUT_GPU, [
    'cron',
    'after /SHELL edit-config/: runner dies',
    'run failover web --planned --to pve2 --yes',
    'cron 3',
    'run failover web --planned --to pve3 --yes',
    'expect said /the copy lacks dev0/',
    FAIL_BACK,
    runsWith('pve1/101', GPU),
  ]));

for (const [title, move] of Object.entries({
  failover: [...DOWN, FAIL_OVER, 'revive pve1'],
  'planned move': ['run failover web --planned --to pve2 --yes'],
}))
  test(`without a record of what a ${title} left out, the failback keeps the original`, () =>
    playHome(WITHOUT_GPU, [
      ...move,
      'cron 3',
      'wipe state',
      'cron',
      FAIL_BACK,
      'expect said /--accept-loss dev0/',
      'expect exit 4',
      'run failback web --yes --keep-original',
      'expect vmid 101 on pve1',
      runsWith('pve1/2000101'),
    ]));

function alterNewestBackup(line: string): (stage: Stage) => void {
  return ({ lab }) => {
    for (const archive of lab.storages.archives.slice(-1))
      Object.assign(archive, { config: `${archive.config}${line}\n` });
  };
}

test('a backup with a root-only setting that the guest never had is not restored', async () => {
  for (const line of [
    'lxc.apparmor.profile: unconfined',
    'unprivileged: 0',
    'dev0: /dev/fuse',
    'features: mknod=1',
  ])
    await playHome(homeOf({}), [
      alterNewestBackup(line),
      'expect finding restore-blocked',
      ...DOWN,
      FAIL_OVER,
      `expect said /never seen with ."${line}"/`,
      'expect copies web 1',
    ]);
});

test('a token restores a device that the guest never had only with an approval', () =>
  playHome(homeOf({ via: 'api', rules: 'acceptLoss: [dev0]', target: { paths: ['/dev/sda'] } }), [
    alterNewestBackup('dev0: /dev/sda'),
    'run drill web',
    'expect said /never seen with ."dev0/',
    'expect not said /--approve-settings/',
    ...DOWN,
    FAIL_OVER,
    'expect said /never seen with ."dev0/',
    'expect copies web 1',
    (stage) => carryOut(stage, `${FAIL_OVER} ${/--approve-settings \w{32}/.exec(stage.log.recent())?.[0]}`),
    runsWith('pve2/1000101', { dev0: '/dev/sda' }),
  ]));

test('a token restores a guest whose owner has changed it since its backup, or just before a move', () =>
  playHome(homeOf({ via: 'api', config: { features: 'mknod=1' } }), [
    'cron',
    ({ lab }) => lab.editConfig(101, (text) => text.replace('mknod=1', 'mount=nfs')),
    'wait 11m',
    ...DOWN,
    FAIL_OVER,
    runsWith('pve2/1000101', { features: 'mknod=1' }),
    ({ lab }) => lab.editConfig(1_000_101, (text) => text.replace('mknod=1', 'mount=cifs')),
    'run failover web --planned --to pve3 --yes',
    runsWith('pve3/2000101', { features: 'mount=cifs' }),
  ]));

test('an older backup recovers a guest whose newest one has an unknown setting', () => {
  const home = homeOf({ config: TUNNEL });
  const backups = ['4h', '1h'].map((age) => ({ vmid: 101, age }));
  return playHome({ ...home, world: { ...home.world, backups } }, [
    alterNewestBackup('dev0: /dev/fuse'),
    ...DOWN,
    FAIL_OVER,
    'expect said /never seen with/',
    'expect not said /--approve-settings/',
    `${FAIL_OVER} --backup BACKUP(101,2)`,
    runsWith('pve2/1000101', { ...TUNNEL, dev0: '' }),
  ]);
});

test('a copy with a root-only setting that its backup did not show is not started', () =>
  playHome(homeOf({ config: TUNNEL }), [
    ...DOWN,
    'after /GET .nodes.pve2.lxc.1000101.config/: runner dies',
    FAIL_OVER,
    async (stage) => {
      const path = 'nodes/pve2/lxc/1000101.conf';
      const read = await stage.run(stage.lab.shell('pve2', { kind: 'read-config', path }));
      assert.ok(read.kind === 'ended');
      await stage.run(
        stage.lab.shell('pve2', {
          kind: 'edit-config',
          path,
          sha1: read.output.slice(0, 40),
          remove: [],
          add: ['dev0: /dev/fuse'],
        }),
      );
    },
    'run failover web --resume OP',
    'expect said /its backup did not show/',
    'expect nothing runs of web',
  ]));

test('a setting that a backup hides is found after each kind of restore', async () => {
  for (const via of ['api', 'auto'])
    await playHome(homeOf({ via, target: { paths: ['/dev/sda'] } }), [
      addStandby,
      alterNewestBackup('dev0: /dev/sda'),
      ({ labs }) => {
        const serve = labs.serve.bind(labs);
        labs.serve = async (node, request, runner) => {
          const response = await serve(node, request, runner);
          if (!request.path.includes('extractconfig')) return response;
          // This is no section for Proxmox VE, which reads on.
          return { ...response, body: response.body.replace('dev0:', String.raw`[1]\ndev0:`) };
        };
      },
      ...[
        ['run drill web'],
        ['run standby refresh web'],
        ['run restore web --to pve3 --vmid 900'],
        [...DOWN, FAIL_OVER],
      ].flatMap((steps) => [...steps, 'expect said /its backup did not show ."dev0/']),
      ({ labs }) =>
        assert.deepEqual(
          labs.calls.filter((call) => call.includes('/status/start')),
          [],
        ),
    ]);
});

test('root writes no line into a test copy that the guest never had', () =>
  playHome(homeOf({ config: { 'lxc.init.cwd': '/srv' } }), [
    'run drill web',
    'expect exit 0',
    'back up 101 on nas',
    'wait 2m',
    alterNewestBackup('lxc.init.cmd: /bin/forged'),
    'run drill web',
    'expect said /never seen with ."lxc.init.cmd/',
  ]));

test('a standby that has gained a root-only setting is not started', () =>
  playHome(homeOf({}), [
    addStandby,
    'run standby refresh web',
    'expect exit 0',
    ({ lab }) => lab.editConfig(999_100_101, (text) => `${text}features: mknod=1\n`),
    ...DOWN,
    FAIL_OVER,
    'expect said /never seen with/',
    ({ labs }) => assert.ok(!labs.calls.some((call) => call.includes('999100101/status/start'))),
  ]));

test('without a saved config, the operator approves the settings', () => {
  const command = `${FAIL_OVER} --backup BACKUP(101,1) --accept-data-loss 9h`;
  return playHome(homeOf({ config: TUNNEL }), [
    ...DOWN.slice(1),
    'cron 3',
    `${command} --approve-settings 0123`,
    'expect said /need your approval .*c 10:200 rwm/',
    'expect copies web 1',
    (stage) => carryOut(stage, `${command} ${/--approve-settings \w{32}/.exec(stage.log.recent())?.[0]}`),
    runsWith('pve2/1000101', TUNNEL),
  ]);
});
