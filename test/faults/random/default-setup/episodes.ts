/** What happens in a home. Each episode starts and ends with all nodes and guests running. */

import assert from 'node:assert/strict';
import { names } from '../../../support/harness/silence-rule.ts';
import type { Owner } from './advice.ts';
import type { Home } from './home.ts';
import { GUESTS, NAMES } from './setups.ts';
import { atTerminal, onNode } from './terminal.ts';

export interface Scene {
  readonly home: Home;
  readonly owner: Owner;
  /** The guest that is affected, or whose node is. */
  readonly guest: (typeof GUESTS)[number];
}
type Episode = (scene: Scene) => Promise<void>;

export const EPISODES: Readonly<Record<string, Episode>> = {
  'node fails': async (scene) => {
    const { home, owner } = scene;
    const [before, presses] = [home.inbox.length, owner.presses];
    await outage(scene);
    await home.minutes(1);
    // A large guest's restore outlasts the first message's promise. It needs a second command, whose result is another event. Until then it fits on no other node.
    const secondFailback = home.setup.isLarge ? 1 : 0;
    // Down, recovered, node back and returned. Answers to buttons, and advice for jobs and votes with its all-clear, are further events.
    const titles = home.inbox
      .slice(before)
      .flatMap(({ title, text }) =>
        /`pve(sh|cm) /.test(text) ||
        /^Resolved: .* no job update$/.test(title) ||
        (home.setup.isLarge && /^web would not|risk to web is gone|being failed over/.test(title))
          ? []
          : [title],
      );
    home.expect(
      titles.length <= 4 + owner.presses - presses + secondFailback,
      `too many notifications: ${titles.join(' | ')}`,
    );
  },
  'node fails after a missed backup': async (scene) => {
    await withoutBackups(scene, () => scene.home.hours(36));
    await outage(scene);
  },
  'node is away for days': (scene) =>
    outage(scene, async () => {
      await scene.home.hours(60);
      await scene.owner.follow(/^proxwarden backup/);
    }),
  'guest crashes during an outage': (scene) =>
    outage(scene, async () => {
      await scene.home.hours(2);
      await crash({ ...scene, guest: GUESTS.find(({ node }) => node !== scene.guest.node) ?? scene.guest });
    }),
  'failback stalls': (scene) =>
    outage(scene, async () => {
      const { home, guest } = scene;
      const { labs, machines, clock } = home.stage;
      await home.step(`revive ${guest.node}`);
      await home.minutes(1);
      await home.hours(1);
      const spring = (): undefined => {
        for (const run of machines.alive.values())
          if (run.command.startsWith('failback')) run.block(clock.now() + 8 * 60_000);
      };
      labs.traps.push({ pattern: /status.shutdown/, times: 1, when: 'after', spring });
    }),
  'node is powered on again': async ({ home, guest }) => {
    await home.step(`kill ${guest.node}`);
    await alerted(home, guest.name);
    await home.step(`revive ${guest.node}`);
    await started(home);
  },
  reboot: async (scene) => {
    const { inbox } = scene.home;
    const before = inbox.length;
    await reboot(scene);
    await scene.home.minutes(1);
    for (const { title } of inbox.slice(before))
      scene.home.expect(false, `an ordinary reboot has sent "${title}"`);
  },
  'reboot in maintenance': (scene) =>
    announcedReboot(
      scene,
      `maintenance --node ${scene.guest.node} --for 2h`,
      `maintenance end --node ${scene.guest.node}`,
    ),
  'reboot in a pause': (scene) => announcedReboot(scene, 'pause --for 2h', 'unpause'),
  'reboot with a wrong key': (scene) => rebootWithTypo(scene, 'cheks:'),
  'reboot with broken YAML': (scene) => rebootWithTypo(scene, 'checks: ['),
  'reboot with a broken service': async ({ home, owner, guest }) => {
    home.brokenHosts.add(guest.node);
    await home.step(`reboot ${guest.node}`);
    await home.minutes(1);
    const bootedBy = home.stage.clock.now();
    await owner.recover(NAMES);
    home.expect(
      home.stage.clock.now() - bootedBy <= 5 * 60_000,
      '16: the broken service is reported too late',
    );
    home.brokenHosts.clear();
  },
  'power cut': async ({ home }) => {
    await powerCut(home, 'kill', home.nodes);
    await started(home);
  },
  'UPS shuts everything down': async ({ home }) => {
    for (const { isVm, vmid, node, name } of GUESTS) {
      home.silence.excused.add(name);
      await onNode(home.stage, node, `${isVm ? 'qm' : 'pct'} shutdown ${vmid}`);
    }
    await home.minutes(2);
    await powerCut(home, 'shutdown', home.nodes);
    home.silence.excused.clear();
    await started(home);
  },
  'node stays off after a power cut': async (scene) => {
    const { home, guest } = scene;
    await powerCut(
      home,
      'kill',
      home.nodes.filter((node) => node !== guest.node),
    );
    // A node that has booted alone cannot know that its configs are current, so the advice is to repair the other.
    if (home.setup.topology === 'two-nodes') await alerted(home, guest.name);
    else
      await scene.owner.recover(
        GUESTS.filter(({ node }) => node !== guest.node).map(({ name }) => name),
        /only start/,
      );
    await home.minutes(1);
    if (home.setup.topology === 'mutual' && home.setup.alerts === 'buttons')
      home.expect(
        home.down.includes(guest.name),
        "the phone cannot start one node's guests without a failover",
      );
    await repair(scene);
  },
  'guest crashes': crash,
  'service fails': async ({ home, guest }) => {
    await home.step(`break ${guest.name}`);
    await alerted(home, guest.name);
    await home.step(`fix ${guest.name}`);
  },
  'backups stop': async (scene) => {
    await withoutBackups(scene, () => scene.home.hours(60));
    await scene.owner.follow(/^proxwarden backup/);
    await scene.home.hours(24);
  },
  'other nodes fill up': async ({ home }) => {
    // A full pool would pause the VM on pve1, and hours cannot be skipped while a guest is down.
    const others = home.nodes.filter((node) => node !== 'pve1');
    for (const node of others) home.stage.labs.of(node).fill('local-lvm', node);
    await home.hours(36);
    for (const node of others) home.stage.labs.of(node).drain('local-lvm', node);
    await home.hours(24);
  },
};

/** Waits for the alert about a guest that is down. Invariant 17 judges how long that took. */
async function alerted(home: Home, guest: string): Promise<void> {
  const { inbox, stage } = home;
  const before = inbox.length;
  await home.minutes(22, () =>
    inbox.slice(before).some(({ title, text }) => names(`${title} ${text}`, guest)),
  );
  for (const host of home.hosts) {
    stage.who = host;
    const { output } = await atTerminal(stage, 'status', [], () => home.tick());
    const isHealthy = new RegExp(`^${guest} .* healthy`, 'm').test(home.editor.withHostnames(output));
    home.expect(
      !isHealthy || !home.down.includes(guest),
      `17: status calls ${guest} healthy while it is down`,
    );
  }
}

/** Waits for the guests after a boot. Invariant 16 judges how long that took. */
async function started(home: Home): Promise<void> {
  await home.minutes(1);
  await home.minutes(6, () => home.down.length === 0);
  assert.equal(home.down.join(', '), '', '12: guests are still down after the boot');
}

async function reboot({ home, guest }: Scene): Promise<void> {
  await home.step(`reboot ${guest.node}`);
  await started(home);
}

async function announcedReboot(scene: Scene, begin: string, end: string): Promise<void> {
  const { home } = scene;
  for (const host of home.hosts) await home.step(`as ${host}`, `run ${begin}`, 'expect exit 0');
  for (const name of NAMES) home.silence.excused.add(name);
  await reboot(scene);
  home.silence.excused.clear();
  for (const host of home.hosts) await home.step(`as ${host}`, `run ${end}`, 'expect exit 0');
}

async function rebootWithTypo(scene: Scene, typo: string): Promise<void> {
  const { home, guest } = scene;
  home.editor.change(guest.name, (entry) => entry.replace('checks:', typo));
  await home.minutes(1);
  await reboot(scene);
  home.editor.change(guest.name, (entry) => entry.replace(typo, 'checks:'));
}

/** The ProxWarden host loses power too. */
async function powerCut(home: Home, how: 'kill' | 'shutdown', booting: readonly string[]): Promise<void> {
  for (const runner of home.stage.machines.alive.values()) runner.die();
  await home.step(...home.nodes.map((node) => `${how} ${node}`), 'wait 40m', 'runner boots');
  await home.step(...booting.map((node) => `revive ${node}`));
}

async function crash({ home, owner, guest: { name, vmid } }: Scene): Promise<void> {
  owner.forget();
  await home.step(`crash of ${name}`);
  await owner.recover([name]);
  assert.ok(
    home.silence.serving(name)?.vmid === vmid,
    `the advice has moved ${name} away from a healthy node`,
  );
}

/** The backup storages are full, so the jobs fail. */
async function withoutBackups({ home }: Scene, wait: () => Promise<void>): Promise<void> {
  const storages = home.stage.labs.all.flatMap((lab) =>
    lab.spec.storages.flatMap(({ id, shared }) => (shared === true ? [{ lab, id }] : [])),
  );
  for (const { lab, id } of storages) lab.fill(id);
  await wait();
  for (const { lab, id } of storages) lab.drain(id);
}

async function outage(scene: Scene, meanwhile?: () => Promise<void>): Promise<void> {
  const { home, owner, guest } = scene;
  const { setup, stage, inbox } = home;
  const before = inbox.length;
  owner.forget();
  await home.step(`kill ${guest.node}`);
  await owner.recover(NAMES);
  home.expect(
    setup.alerts !== 'buttons' ||
      setup.topology === 'two-nodes' ||
      inbox.slice(before).some(({ buttons }) => buttons.length > 0),
    'the alert about a failed node has no button',
  );
  await home.minutes(1);
  if (setup.job === 'vmids')
    await home.minutes(60, () => inbox.slice(before).some(({ text }) => text.includes('`pvesh ')));
  await owner.follow(/^pvesh/);
  for (const { node, vmid, hostname } of setup.job === 'vmids' ? stage.labs.running() : [])
    home.expect(
      stage.labs
        .of(node)
        .attachedTo(vmid)
        .some((what) => what.startsWith('backup job')),
      `an hour after the failover, the advice has not added ${hostname} to a backup job`,
    );
  await meanwhile?.();
  await repair(scene);
}

/** The node returns, and the owner follows the advice until everything is as it was (invariant 15). */
async function repair({ home, owner, guest }: Scene): Promise<void> {
  const { labs } = home.stage;
  const isHome = (): boolean => GUESTS.every(({ name, vmid }) => home.silence.serving(name)?.vmid === vmid);
  const copies = labs.containers().filter(({ vmid }) => !GUESTS.some((one) => one.vmid === vmid));
  if (!home.isOn(guest.node)) await home.step(`revive ${guest.node}`);
  for (let minutes = 0; !isHome(); minutes += 1) {
    assert.ok(minutes < 8, '15: the advice does not return the guests to their nodes and vmids');
    await home.minutes(1);
    await owner.follow(/^proxwarden failback/, isHome);
  }
  await owner.follow(/^(proxwarden cleanup|pvesh)/);
  for (const { node, vmid, hostname } of copies) {
    home.expect(
      !labs.containers().some((one) => one.vmid === vmid),
      `15: the advice leaves a copy of ${hostname}`,
    );
    for (const what of labs.of(node).attachedTo(vmid))
      home.expect(false, `15: the advice leaves ${vmid} in ${what}`);
  }
}
