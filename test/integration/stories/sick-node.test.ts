/** The guests of a node that is online but unwell recover together, and each rule for that has its opposite case. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { onNode, atTerminal } from '../../faults/random/default-setup/terminal.ts';
import {
  inSickHome,
  recoveryCommands,
  type Layout,
  type SickHome,
} from '../../faults/random/sick-node/home.ts';
import { password } from '../../secrets.ts';
import { ONLY } from '../../support/switches.ts';

function story(title: string, layout: Layout, play: (home: SickHome) => Promise<void>): void {
  if (title.includes(ONLY ?? '')) test(title, () => inSickHome(layout, play));
}

const STARTS = /\/110\/status\/start/;
const FORCED = /status\/stop/;

/** Waits for an alert, which must be the only one with a command, and name only one. */
async function onlyCommand(home: SickHome): Promise<string> {
  await home.minutes(15, () => home.requests.length > 0);
  await home.minutes(1);
  const commands = home.requests.flatMap(({ text }) => recoveryCommands(text));
  assert.equal(commands.length, 1, commands.join());
  return commands[0] ?? '';
}

story('a crashed guest serves within 70 s, and a message says so', { guests: 1 }, async (home) => {
  await home.step('crash 110');
  await home.minutes(4 / 6);
  assert.equal(home.calls(STARTS), 0);
  assert.doesNotMatch(home.stage.finish(), /left to recover/);
  await home.recovers(0.5);
  await home.minutes(1);
  assert.deepEqual(
    home.inbox.map(({ title }) => title),
    ['app0 is up again'],
  );
  assert.match(
    home.inbox[0]?.text ?? '',
    /had stopped, so ProxWarden started it.*shut it down in Proxmox VE/,
  );
});

for (const [why, steps, layout] of [
  ['a manual stop', ['stop 110 by hand']],
  ['a maintenance', ['run maintenance app0 --for 1h', 'crash 110']],
  ['a lock', ['crash 110', 'api PUT /nodes/pve1/lxc/110/config lock=migrate']],
  ['a longer serviceGrace', ['crash 110'], { defaults: 'serviceGrace: 3m' }],
  ['manual failover', ['crash 110'], { setup: 'init', nodes: 2 }],
] as const)
  story(`the early start yields to ${why}`, { guests: 1, ...layout }, async (home) => {
    await home.step(...steps);
    await home.minutes(1.5);
    assert.equal(home.calls(STARTS), 0);
  });

for (const doesHelp of [true, false])
  story(
    `the cooldown allows one restart, which ${doesHelp ? 'helps' : 'is not repeated'}`,
    { guests: 1, isSparse: true },
    async (home) => {
      await home.step('break app0 on pve1');
      await home.recovers(12);
      await home.minutes(3);
      home.stopped.splice(0);
      if (doesHelp) home.breakUntilRestart('app0');
      else await home.step('break app0');
      await home.minutes(16);
      assert.deepEqual(
        [home.stopped, home.nodeOf('app0'), home.down.length],
        [['app0'], 'pve2', Number(!doesHelp)],
      );
    },
  );

const FROZEN = { guests: 1, shutdownSeconds: 3600, isSparse: true };

story('a container that outlasts its shutdown is forced, and restarted in place', FROZEN, async (home) => {
  home.breakUntilRestart('app0');
  await home.recovers(6);
  assert.deepEqual([home.calls(FORCED), home.moved], [1, []]);
});

story('a container is not forced in a planned move', FROZEN, async (home) => {
  assert.equal((await home.type('failover app0 --planned')).code, 1);
  assert.equal(home.calls(FORCED), 0);
});

story('a container is not forced once it passes its checks', FROZEN, async (home) => {
  await home.step('break app0', 'after /status.shutdown/: fix app0');
  await home.minutes(7);
  assert.deepEqual([home.stopped, home.calls(FORCED)], [['app0'], 0]);
});

story('a container is forced only after its writes have ended', FROZEN, async (home) => {
  home.breakUntilRestart('app0');
  await home.step('after /status.shutdown/: app0 keeps its disk busy for 8m');
  await home.minutes(10);
  assert.equal(home.calls(FORCED), 0);
  await home.recovers(8);
});

story(
  'four services that fail with their node return within nine minutes, as one move',
  { guests: 4 },
  async (home) => {
    await home.step(...home.apps.map((name) => `break ${name} on pve1`));
    await home.recovers(9);
    assert.equal(home.stage.state().failoversOff?.length, 3);
  },
);

for (const trouble of ['break NAME', 'NAME responds with status 502'])
  story(`the dependents of a moved database stay: ${trouble}`, { guests: 3 }, async (home) => {
    const each = (step: string): string[] => home.apps.slice(1).map((name) => step.replace('NAME', name));
    await home.step('break app0 on pve1', ...each(trouble));
    await home.minutes(10, () => !home.down.includes('app0'));
    await home.minutes(1);
    await home.step(...each('fix NAME'), ...each('NAME responds as usual'));
    await home.minutes(2);
    assert.deepEqual([home.moved, home.down, home.harmed], [['app0'], [], []]);
  });

story(
  'a lost VLAN that responds on another node causes one failover',
  { guests: 1, isSparse: true },
  async (home) => {
    await home.step('pve1 loses its VLAN');
    await home.recovers(12);
    assert.doesNotMatch(home.stage.finish(), /failover of app0 was cancelled/);
  },
);

for (const guests of [2, 3])
  story(
    `${guests} silent guests in the subnet of their node stay, and one alert has both causes and one command`,
    { guests, isFlat: true, isSparse: true },
    async (home) => {
      await home.step('pve1 loses its VLAN');
      await home.minutes(18);
      const command = await onlyCommand(home);
      assert.equal(command, `proxwarden failover ${home.apps.join(' ')}`);
      assert.match(home.requests[0]?.text ?? '', /firewalls drop the checks, or pve1 does not forward/);
      assert.deepEqual(home.moved, []);
      await home.type(command);
      await home.recovers(1);
    },
  );

story(
  'a sick node whose backups fail for three minutes is left without a command',
  { guests: 4, isSparse: true },
  async (home) => {
    await home.step(
      'pve1 starts no guest',
      'before /POST .nodes.pve1.vzdump/: unmount nas from pve1',
      'before /POST .nodes.pve1.vzdump/: in 3m: mount nas on pve1',
    );
    await home.recovers(20);
    assert.equal(home.inbox.filter(({ title }) => title.includes('because of pve1')).length, 1);
  },
);

story('the repeated backups of a sick node send nothing new', { guests: 3, isSparse: true }, async (home) => {
  await home.step('pve1 loses its pool');
  await onlyCommand(home);
  const [messages, backups] = [home.inbox.length, home.calls(/vzdump/)];
  await home.minutes(16);
  assert.equal(home.inbox.length, messages);
  assert.ok(home.calls(/vzdump/) > backups);
});

story(
  'the first alert after a boot without a pool names the last backups',
  { guests: 2, isSparse: true },
  async (home) => {
    const file = join(home.stage.folder, 'inventory', 'home.yaml');
    home.stage.inventory(readFileSync(file, 'utf8').replace('auto: true', 'auto: false'));
    await home.step('kill pve1', 'pve1 loses its pool', 'revive pve1');
    assert.equal(await onlyCommand(home), 'proxwarden failover --node pve1 --backup latest');
  },
);

story('fresh-or-latest moves all guests off a dead pool', { guests: 4, isSparse: true }, async (home) => {
  const file = join(home.stage.folder, 'inventory', 'home.yaml');
  home.stage.inventory(
    readFileSync(file, 'utf8').replace('storage: nas', '$&, beforeFailover: fresh-or-latest'),
  );
  await home.step('pve1 loses its pool', 'unmount local-lvm from pve1');
  await home.recovers(20);
  assert.equal(home.inbox.filter(({ text }) => text.includes('`proxwarden pause`')).length, 1);
});

story(
  'one silent guest in the subnet of its node is taken for a firewall',
  { guests: 1, isFlat: true, isSparse: true },
  async (home) => {
    await home.step('pve1 loses its VLAN');
    assert.equal(await onlyCommand(home), 'proxwarden failover app0');
    assert.deepEqual(home.moved, []);
  },
);

story(
  'a restarted bridge is no fault of the host, if the subnet responds elsewhere',
  { guests: 2, isSparse: true },
  async (home) => {
    await home.step('pve1 restarts its bridge');
    await home.recovers(6);
    assert.deepEqual(home.moved, []);
  },
);

story(
  'beside an empty node, the alert names both causes and one command',
  { guests: 4, isSpareEmpty: true, isSparse: true },
  async (home) => {
    await home.step('pve1 loses its VLAN');
    const command = await onlyCommand(home);
    assert.match(home.requests[0]?.text ?? '', /either that node or the ProxWarden host/);
    assert.deepEqual(home.stopped, []);
    assert.equal((await home.type(command)).code, 0);
    assert.deepEqual(home.down, []);
  },
);

story(
  'a preflight that keeps refusing is repeated at growing intervals, with an alert',
  { guests: 1, isSparse: true },
  async (home) => {
    const { stage } = home;
    // Only the background process, which runs the preflight, gets an unexpected response.
    const { program } = stage;
    stage.program = (start) => {
      const { runtime, argv } = start;
      const probe: typeof runtime.probe = async (...args) => ({
        ...(await runtime.probe(...args)),
        said: 'other',
      });
      return program(argv.includes('--detach') ? start : { ...start, runtime: { ...runtime, probe } });
    };
    await home.step('break app0 on pve1');
    await home.minutes(24);
    assert.equal(stage.state().containers['app0']?.refusals, 5);
    assert.equal(home.requests.length, 1);
  },
);

for (const [fault, nodes] of [
  ['link of pve1 cut', 3],
  ['pve1 stops corosync', 3],
  ['pve1 stops corosync', 2],
] as const)
  story(
    `the daily check reports "${fault}" among ${nodes} nodes`,
    { guests: 1, nodes, isSparse: true },
    async (home) => {
      await home.step(fault);
      await home.hours(25);
      await home.minutes(2);
      assert.match(home.requests[0]?.text ?? '', /responds, but is outside the cluster/);
      assert.doesNotMatch(home.inbox.map(({ text }) => text).join(), /QDevice|pve1 is down/);
    },
  );

for (const layout of [
  { nodes: 2 },
  { nodes: 2, isSpareEmpty: true },
  { nodes: 3 },
  { nodes: 3, isSpareEmpty: true },
] as const)
  for (const fault of ['link of pve1 cut', 'pve1 stops corosync'])
    story(
      `after "${fault}", failed guests have one alert and one command: ${JSON.stringify(layout)}`,
      { guests: 7, isSparse: true, ...layout },
      async (home) => {
        await home.step(fault, ...home.apps.map((name) => `break ${name}`));
        await home.minutes(12);
        assert.equal(await onlyCommand(home), 'systemctl restart corosync');
        assert.deepEqual([...home.stopped, ...home.faults], []);
        assert.doesNotMatch(home.stage.finish(), /check the network of the ProxWarden host/);
      },
    );

for (const layout of [{ nodes: 2 }, { nodes: 3 }, { nodes: 2, hasQdevice: true }] as const)
  story(
    `a node that runs ProxWarden advises restarting its stopped corosync: ${JSON.stringify(layout)}`,
    { guests: 1, setup: 'init', isSparse: true, ...layout },
    async (home) => {
      await home.step('pve1 stops corosync');
      await home.minutes(12);
      assert.deepEqual(recoveryCommands(home.inbox.map(({ text }) => text).join()), [
        `systemctl restart corosync${'hasQdevice' in layout ? ' corosync-qdevice' : ''}`,
      ]);
    },
  );

for (const fault of ['hangs in its containers', 'suspends its pool'])
  for (const layout of [{ nodes: 3 }, { nodes: 2, backupAge: '50h' }] as const)
    story(
      `a node that ${fault} keeps its API, and has one command: ${JSON.stringify(layout)}`,
      { guests: 5, isSparse: true, ...layout },
      async (home) => {
        await home.step(`pve1 ${fault}`);
        await home.minutes(15);
        const [command = '', ...others] = recoveryCommands(home.requests.map(({ text }) => text).join());
        assert.match(command, /failover --node pve1/);
        await home.minutes(15);
        assert.deepEqual([others, home.inbox.length <= 6], [[], true]);
        assert.ok(home.stage.lab.storages.hung.freeWorkers('pve1') > 0);
        await home.step('kill pve1');
        await home.minutes(0.5);
        // Without a root shell, only the owner can lower the votes, and is told so once that is safe.
        if (layout.nodes === 2) {
          assert.match((await home.type(command)).output, /run `pvecm expected 1` on pve2/);
          await onNode(home.stage, 'pve2', 'pvecm expected 1');
        }
        assert.doesNotMatch(home.inbox.map(({ title }) => title).join(), /statistics again/);
        assert.equal((await home.type(command)).code, 0);
        assert.deepEqual(home.down, []);
      },
    );

for (const command of ['init', 'backup list'])
  story(
    `a repeated ${command} leaves an API worker beside a hung mount`,
    { guests: 1, nodes: 2, setup: 'init', isSparse: true },
    async (home) => {
      const nodes = ['pve1', 'pve2'];
      await home.step(...nodes.map((node) => `mount of nas hangs on ${node}`));
      for (let n = 0; n < 3; n += 1)
        await atTerminal(home.stage, command, [
          [/Password of root/, password('root')],
          [/Install the service|from all nodes/, 'no'],
        ]);
      for (const node of nodes) assert.ok(home.stage.lab.storages.hung.freeWorkers(node) > 0, node);
    },
  );

for (const [layout, flags] of [
  [{ guests: 5 }, ''],
  [{ guests: 2, backupAge: '50h', isSparse: true }, ' --accept-data-loss 3d'],
  [{ guests: 4, nodes: 2, setup: 'init without a NAS', isSparse: true }, ''],
] as const)
  story(`a dead pool has one alert and one command: ${JSON.stringify(layout)}`, layout, async (home) => {
    await home.step('pve1 loses its pool');
    // Without automatic failover, only a boot or the owner tries a start.
    if ('setup' in layout)
      await home.step(
        'api POST /nodes/pve1/lxc/110/status/start',
        'api POST /nodes/pve1/lxc/111/status/start',
      );
    const command = await onlyCommand(home);
    assert.equal(command, `proxwarden failover --node pve1 --backup latest${flags}`);
    assert.match(home.requests[0]?.text ?? '', /loses at most its changes since/);
    assert.deepEqual(home.moved, []);
    if (flags !== '') assert.equal((await home.type(command.replace(flags, ''))).code, 1);
    assert.equal((await home.type(command)).code, 0);
    assert.deepEqual(home.moved, home.apps);
  });

story(
  '--node restores a fresh backup where it can, and skips guests that need time',
  { guests: 5, isSparse: true },
  async (home) => {
    await home.step(
      'run pause --reason test',
      'snapshot before-update of 112',
      'app3 keeps its disk busy for 30m',
    );
    await home.step(
      'each dump of 111 on pve1 fails with read error',
      ...home.apps.map((name) => `break ${name} on pve1`),
    );
    await home.step('stop 114 by hand', 'start 114 by hand');
    await home.minutes(3);
    const { code, output } = await home.type('failover --node pve1 --backup latest --despite-pause');
    assert.deepEqual([code, home.moved, home.stopped], [0, ['app0', 'app1'], ['app0', 'app1']]);
    assert.match(output, /app2 is skipped .*snapshot.*app3 is skipped .*update.*app4 is skipped .*booting/s);
    const { containers } = home.stage.state();
    const oldest = (vmid: number): string | undefined =>
      home.stage.lab.storages.archives.find((each) => each.vmid === vmid)?.volid;
    assert.notEqual(containers['app0']?.current?.source, oldest(110));
    assert.equal(containers['app1']?.current?.source, oldest(111));
  },
);

for (const backupAge of ['15h', '50h'])
  story(
    `the advice after a failed stop works on two nodes, with a backup of ${backupAge}`,
    { guests: 1, nodes: 2, setup: 'init', backupAge, isSparse: true },
    async (home) => {
      await home.step('pve1 suspends its pool');
      const { output } = await home.type('failover app0');
      const [command = ''] = recoveryCommands(output.slice(output.indexOf('powered off')));
      await home.step('kill pve1');
      await home.minutes(0.5);
      assert.equal((await home.type(command)).code, 0);
      assert.deepEqual(home.down, []);
    },
  );

story('cron mails stopped statistics once, although all guests serve', { guests: 1 }, async (home) => {
  const count = (): number => home.stage.finish().split('warning: pve1 responds, but reports no').length - 1;
  await home.step('mount of media hangs on pve1');
  await home.minutes(7);
  assert.equal(count(), 0);
  await home.minutes(6);
  assert.equal(count(), 1);
});

story('a start that fails is not reported as cancelled', { guests: 1 }, async (home) => {
  await home.step('pve1 starts no guest');
  await home.recovers(8);
  assert.doesNotMatch(home.stage.finish(), /cancelled/);
});
