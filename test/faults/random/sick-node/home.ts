/** A home whose guests `app0`, `app1`, … share pve1, and an owner who runs the commands that the alerts name. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { loadInventory } from '../../../../lib/inventory/load.ts';
import { withBlocks } from '../../../support/harness/inventory.ts';
import { readmeSetup } from '../../../support/harness/readme.ts';
import { WorldFile } from '../../../support/harness/world.ts';
import { LOG_LINES, SHOW } from '../../../support/switches.ts';
import { Home, ONE_POLL, type Received } from '../default-setup/home.ts';
import type { Setup } from '../default-setup/setups.ts';
import { atTerminal } from '../default-setup/terminal.ts';

export interface Layout {
  readonly guests: number;
  readonly nodes?: 2 | 3;
  /** `cron`: the README's inventory, with a mail address. Otherwise `init` has set ProxWarden up on all nodes. */
  readonly setup?: 'cron' | 'init' | 'init without a NAS';
  /** The other nodes have no guest. Otherwise `web` runs on pve2, in the same subnet. */
  readonly isSpareEmpty?: boolean;
  /** The guests are in the nodes' subnet. */
  readonly isFlat?: boolean;
  /** `app1`, `app3`, … are VMs. */
  readonly hasVms?: boolean;
  /** Each of three nodes has a fence device, and automatic failover is on. */
  readonly hasPlugs?: boolean;
  /** `bystander` also runs on pve1, and is not among `apps`. */
  readonly hasBystander?: boolean;
  readonly hasQdevice?: boolean;
  readonly backupAge?: string;
  readonly shutdownSeconds?: number;
  /** A further line of the inventory's `defaults`. */
  readonly defaults?: string;
  /** One poll a minute, which saves CPU time. */
  readonly isSparse?: boolean;
}

function subnetOf({ isFlat }: Layout): string {
  return isFlat === true ? '10.0.0' : '10.0.20';
}

function guestsOf(layout: Layout) {
  const { guests, isSpareEmpty, shutdownSeconds } = layout;
  const own = Array.from({ length: guests }, (_, n) => ({ vmid: 110 + n, name: `app${n}`, node: 'pve1' }));
  if (layout.hasBystander === true) own.push({ vmid: 105, name: 'bystander', node: 'pve1' });
  return [...own, ...(isSpareEmpty === true ? [] : [{ vmid: 101, name: 'web', node: 'pve2' }])].map(
    (guest) => ({
      ...guest,
      storage: 'local-lvm',
      diskMiB: 4000,
      usedMiB: 1000,
      shutdownSeconds,
      serves: [`http ${subnetOf(layout)}.${guest.vmid}:80`],
      config: {
        net0: `name=eth0,bridge=vmbr0,gw=10.0.0.1,hwaddr=BC:24:11:00:00:${guest.vmid - 90},ip=${subnetOf(layout)}.${guest.vmid}/16,type=veth`,
      },
    }),
  );
}

function worldOf(layout: Layout): WorldFile {
  const { nodes = 3, setup = 'cron', backupAge = '15h' } = layout;
  const isVm = ({ name }: { name: string }): boolean => layout.hasVms === true && /[13579]$/.test(name);
  const [guests, storage] = [guestsOf(layout), setup === 'init without a NAS' ? 'local' : 'nas'];
  const share = { type: 'nfs', server: '10.0.0.9', shared: true, sizeMiB: 4e6 };
  return WorldFile.parse({
    nodes: ['pve1', 'pve2', 'pve3'].slice(0, nodes),
    onNodes: setup !== 'cron',
    qdevice: layout.hasQdevice,
    rootLogin: true,
    scheduler: 'quiet',
    throughputMiB: 100,
    outside: ['10.0.0.1:0', '10.0.0.9:2049'],
    storages: [
      { id: 'local', content: ['backup', 'iso'] },
      { id: 'local-lvm', type: 'lvmthin', content: ['rootdir', 'images'] },
      { id: 'media', ...share, content: ['iso'] },
      ...(storage === 'nas' ? [{ id: 'nas', ...share, content: ['backup'] }] : []),
    ],
    containers: guests.filter((guest) => !isVm(guest)),
    vms: guests.filter(isVm).map((guest) => ({ ...guest, agent: true, config: {} })),
    jobs: [{ id: 'nightly', storage, prune: { 'keep-last': 3 } }],
    backups: guests.map(({ vmid }) => ({ vmid, storage, age: backupAge })),
  });
}

function inventoryOf(layout: Layout): string {
  const nodes = ['pve1', 'pve2', 'pve3'].slice(0, layout.nodes);
  const entries = guestsOf(layout).map(
    ({ name, vmid, node }) =>
      `  ${name}: { vmid: ${vmid}, nodes: [${nodes.filter((other) => other !== node).join()}], checks: [http: 'http://${subnetOf(layout)}.${vmid}/'] }`,
  );
  return withBlocks(`cluster: home
api: $${layout.nodes === 2 ? 'two' : 'three'}-nodes
notify:
  to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: proxwarden@example.org, to: me@example.org }]
${readmeSetup().defaults}
  ${layout.defaults ?? ''}
guests:
${entries.join('\n')}
`);
}

export class SickHome extends Home {
  /** The guests of pve1. */
  readonly apps: readonly string[];
  /** The guests that were asked to stop, with repeats, and those among them that had been serving. */
  readonly stopped: string[] = [];
  readonly harmed: string[] = [];
  /** Called every ten seconds. */
  onTick: () => void | Promise<void> = () => undefined;
  readonly #downAt = new Map<string, number>();

  constructor(layout: Layout) {
    const { nodes = 3, setup = 'cron' } = layout;
    const count = nodes === 2 ? 'two' : 'three';
    const topology: Setup['topology'] = setup === 'cron' ? `${count}-nodes` : `on-${count}`;
    const hasNoNas = setup === 'init without a NAS';
    const names = guestsOf(layout).map(({ name }) => name);
    super(
      { topology, alerts: 'buttons', job: 'all guests', isLarge: false, hasNoNas },
      worldOf(layout),
      names,
    );
    this.apps = names.filter((name) => name.startsWith('app'));
    const { labs, clock } = this.stage;
    const push = labs.calls.push.bind(labs.calls);
    labs.calls.push = (call) => {
      const vmid = Number(/^POST .*\/(\d+)\/status\/(?:stop|shutdown)/.exec(call)?.[1]);
      const name = labs.running().find((copy) => copy.vmid === vmid)?.hostname;
      if (name !== undefined) this.stopped.push(name);
      // A guest may recover between its last check and the request.
      if (name !== undefined && clock.now() - (this.#downAt.get(name) ?? 0) > 20_000) this.harmed.push(name);
      return push(call);
    };
  }

  override get down(): string[] {
    return this.names.filter((name) => {
      const copy = this.stage.labs.running().find(({ hostname }) => hostname === name);
      const response = this.stage.network.responses?.get(name);
      const isSpoiled = response !== undefined && (response.node ?? copy?.node) === copy?.node;
      return isSpoiled || copy?.services.every(({ up }) => up) !== true;
    });
  }

  get moved(): string[] {
    return this.apps.filter((name) => ![undefined, 'pve1'].includes(this.nodeOf(name)));
  }

  get containers(): string[] {
    const { containers } = this.stage.lab.status();
    return this.apps.filter((_, n) =>
      containers.some(({ vmid, type }) => vmid === 110 + n && type === 'lxc'),
    );
  }

  nodeOf(name: string): string | undefined {
    return this.stage.labs.running().find(({ hostname }) => hostname === name)?.node;
  }

  calls(pattern: RegExp): number {
    return this.stage.labs.calls.filter((call) => pattern.test(call)).length;
  }

  override async tick(): Promise<void> {
    for (const name of this.down) this.#downAt.set(name, this.stage.clock.now());
    await super.tick();
    await this.onTick();
  }

  /** Fails unless all guests serve within that time. */
  async recovers(minutes: number): Promise<void> {
    await this.minutes(minutes, () => this.down.length === 0);
    assert.deepEqual(this.down, [], `still down after ${minutes} min`);
  }

  /** The service of that guest fails until the guest next stops. */
  breakUntilRestart(name: string): void {
    const { lab } = this.stage;
    let isCured = false;
    lab.breakService(name);
    lab.onChange(() => {
      if (isCured || this.nodeOf(name) !== undefined) return;
      isCured = true;
      queueMicrotask(() => lab.mendService(name));
    });
  }

  /** The messages that name a command for a recovery. */
  get requests(): Received[] {
    return this.inbox.filter(({ text }) => recoveryCommands(text).length > 0);
  }

  type(command: string): Promise<{ output: string; code: number | null }> {
    this.stage.who = this.hosts.at(-1) ?? '';
    const replies = [
      [/pve1 powered off/, this.isOn('pve1') ? 'no' : 'yes'],
      [/\?/, 'yes'],
    ] as const;
    return atTerminal(this.stage, command.replace(/^proxwarden /, ''), replies, () => this.tick());
  }
}

export function recoveryCommands(text: string): string[] {
  return [
    ...new Set(
      text.match(/(?<=`)(proxwarden failover [^`]+|systemctl restart corosync[^`]*|qm resume \d+)(?=`)/g),
    ),
  ];
}

async function addPlugs(home: SickHome): Promise<void> {
  for (const { file } of Object.values(loadInventory(join(home.stage.folder, 'inventory')).clusters)) {
    const inventory = parseDocument(readFileSync(file, 'utf8'));
    inventory.set('nodes', parseDocument(withBlocks('nodes: $plugs\n')).get('nodes'));
    inventory.set('canaries', ['ping:10.0.0.1', 'tcp:10.0.0.9:2049']);
    inventory.setIn(['defaults', 'failover', 'auto'], true);
    writeFileSync(file, String(inventory));
  }
  await home.minutes(1);
}

export async function inSickHome(layout: Layout, story: (home: SickHome) => Promise<void>): Promise<void> {
  const home = new SickHome(layout);
  const { stage } = home;
  try {
    if (layout.isSparse === true) home.service = ONE_POLL;
    if ((layout.setup ?? 'cron') === 'cron') {
      stage.inventory(inventoryOf(layout));
      if (layout.isSparse !== true) home.service = readmeSetup().argv.join(' ');
      await home.minutes(1);
    } else await home.init();
    if (layout.hasPlugs === true) await addPlugs(home);
    for (const list of [home.inbox, home.stopped, home.harmed]) list.splice(0);
    await story(home);
  } catch (error) {
    const log = stage.finish().split('\n').slice(-LOG_LINES).join('\n');
    throw new Error(`${error instanceof Error ? error.message : String(error)}\n${log}`, { cause: error });
  } finally {
    if (SHOW) console.log(stage.finish());
    for (const runner of stage.machines.alive.values()) runner.die();
    stage.close();
  }
}
