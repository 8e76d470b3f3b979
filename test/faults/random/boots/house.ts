/** A default setup whose machines lose power and boot one by one. It records each start of a replaced original. */

import assert from 'node:assert/strict';
import { isDrillVmid } from '../../../../lib/model/copies/drill.ts';
import { commandsOf, stepsOf, type Command } from '../../../compare/steps.ts';
import { password } from '../../../secrets.ts';
import { withBlocks } from '../../../support/harness/inventory.ts';
import { WorldFile } from '../../../support/harness/world.ts';
import { LOG_LINES, SHOW } from '../../../support/switches.ts';
import { Home, ONE_POLL } from '../default-setup/home.ts';
import { ADDRESSES, type Setup } from '../default-setup/setups.ts';
import { atTerminal, onNode } from '../default-setup/terminal.ts';

/** The first two run the README's inventory from cron. The others are as `init` leaves them on the nodes. */
export const LAYOUTS = [
  'cron',
  'cron, QDevice',
  'two',
  'two, no NAS',
  'QDevice',
  'QDevice, no NAS',
  'three',
  'pair',
] as const;
export type Layout = (typeof LAYOUTS)[number];

export interface Extras {
  /** The data of each guest. */
  readonly gigabytes?: number;
  /** A further protected guest on pve1 has the address of the nodes' gateway. */
  readonly hasGateway?: boolean;
  /** The NAS has a second storage, `spare`, without backups. */
  readonly hasSpareStorage?: boolean;
  /** The `startup` of guests, by name. */
  readonly startup?: Readonly<Record<string, string>>;
  /** pve1 has quorum alone, by a second vote. */
  readonly hasSecondVote?: boolean;
  /** The nodes resolve names through dns. */
  readonly usesDns?: boolean;
  /** The nodes mount the NAS by its name. */
  readonly isNasNamed?: boolean;
  /** The guest vault on this node is the NAS. */
  readonly vaultOn?: string | undefined;
  /** A further protected guest on pve1 is the ntfy server. */
  readonly hasNtfyGuest?: boolean;
  /** Further protected guests on pve1, by name. */
  readonly more?: readonly string[];
  /** The guests with onboot=0. */
  readonly offAtBoot?: readonly string[];
  /** A pair backs up to a NAS, instead of to each other's backup servers. */
  readonly hasPairNas?: boolean;
}

/** dns is a name server. ProxWarden does not protect games and media. */
const GUESTS = [
  { vmid: 101, name: 'dns', node: 'pve1', host: 53 },
  { vmid: 102, name: 'db', node: 'pve2', host: 102 },
  { vmid: 103, name: 'web', node: 'pve1', host: 103 },
];
const UNPROTECTED = [
  { vmid: 120, name: 'games', node: 'pve1', host: 120 },
  { vmid: 121, name: 'media', node: 'pve1', host: 121 },
];
type Guest = (typeof GUESTS)[number];

const NAS_NAME = 'nas.home.arpa';

function guestsOf({ hasGateway, hasNtfyGuest, vaultOn, more = [] }: Extras): Guest[] {
  return [
    ...GUESTS,
    ...(hasGateway === true ? [{ vmid: 104, name: 'edge', node: 'pve1', host: 254 }] : []),
    ...(hasNtfyGuest === true ? [{ vmid: 105, name: 'ntfy', node: 'pve1', host: 7 }] : []),
    ...(vaultOn === undefined ? [] : [{ vmid: 106, name: 'vault', node: vaultOn, host: 9 }]),
    ...more.map((name, n) => ({ vmid: 110 + n, name, node: 'pve1', host: 110 + n })),
  ];
}

export const CRON_INVENTORY = `cluster: home
api: $two-nodes
notify: { to: [ntfy: { url: env:NTFY_URL }] }
defaults:
  interval: 10s
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local-lvm }
guests:
  dns: { vmid: 101, nodes: [pve2, pve1], checks: [tcp:10.0.0.53:53] }
`;

function worldOf(layout: Layout, guests: readonly Guest[], extras: Extras): WorldFile {
  const { gigabytes = 1, startup = {}, offAtBoot = [], hasSpareStorage, hasSecondVote, usesDns } = extras;
  const nas = extras.isNasNamed === true ? NAS_NAME : '10.0.0.9';
  const share = { content: ['backup'], shared: true, sizeMiB: 4e6 };
  const hasNas = layout === 'pair' ? extras.hasPairNas === true : !layout.endsWith('no NAS');
  // In a pair, `init` insists on a storage that survives each node, which a NAS in a guest does not.
  const servers = layout === 'pair' && (!hasNas || extras.vaultOn !== undefined) ? ADDRESSES : {};
  const shares = [
    ...(hasNas ? [{ ...share, id: 'nas', export: 'nas', type: 'nfs', server: nas }] : []),
    ...Object.entries(servers).map(([node, server]) => ({
      ...share,
      id: `pbs-${node}`,
      export: node,
      type: 'pbs',
      server,
    })),
  ];
  const clusterOf = (nodes: readonly string[]): object => {
    const own = guests.filter(({ node }) => nodes.includes(node));
    const storage = shares.find(({ id }) => id !== `pbs-${nodes[0]}`)?.id ?? 'local';
    return {
      nodes: nodes.map((name) => ({ name, votes: hasSecondVote === true && name === 'pve1' ? 2 : 1 })),
      rootLogin: !layout.startsWith('cron'),
      scheduler: 'quiet',
      throughputMiB: 100,
      storages: [
        { id: 'local', content: ['backup', 'iso'], sizeMiB: 900_000 },
        { id: 'local-lvm', type: 'lvmthin', content: ['rootdir', 'images'], sizeMiB: 900_000 },
        ...shares,
        ...(hasSpareStorage === true ? [{ ...share, id: 'spare', type: 'nfs', server: '10.0.0.9' }] : []),
      ],
      containers: own.map(({ host, ...guest }) => ({
        ...guest,
        storage: 'local-lvm',
        onboot: !offAtBoot.includes(guest.name),
        diskMiB: 4000 + gigabytes * 1200,
        usedMiB: gigabytes * 950,
        serves: host === 53 ? ['dns 10.0.0.53:53', 'tcp 10.0.0.53:53'] : [`http 10.0.0.${host}:80`],
        config: {
          net0: `name=eth0,bridge=vmbr0,gw=10.0.0.1,hwaddr=BC:24:11:00:00:${guest.vmid - 90},ip=10.0.0.${host}/16,type=veth`,
          ...(Object.hasOwn(startup, guest.name) ? { startup: startup[guest.name] } : {}),
        },
      })),
      jobs: [{ id: 'nightly', storage, prune: { 'keep-last': 3 } }],
      backups: own.map(({ vmid }) => ({ vmid, storage, age: '15h' })),
    };
  };
  const alone = (node: string): object => ({ ...clusterOf([node]), cluster: null });
  return WorldFile.parse({
    ...(layout === 'pair'
      ? { ...alone('pve1'), others: { second: alone('pve2') } }
      : clusterOf(['pve1', 'pve2', 'pve3'].slice(0, layout === 'three' ? 3 : 2))),
    qdevice: layout.includes('QDevice') ? '10.0.0.5' : false,
    onNodes: !layout.startsWith('cron'),
    outside: ['10.0.0.1:0', '10.0.0.5:0', '10.0.0.9:0', '10.0.0.9:2049'],
    names: { [NAS_NAME]: '10.0.0.9' },
    ...(usesDns === true ? { nameServer: '10.0.0.53' } : {}),
  });
}

function firstWay(step: string): string {
  return step.replace(/(choose one: .*?); otherwise .*/i, '$1');
}

/** An original that has started after its copy had run. */
export interface StaleStart {
  readonly name: string;
  readonly at: number;
}

export class House {
  readonly layout: Layout;
  readonly extras: Extras;
  /** All guests, protected or not. */
  readonly guests: readonly Guest[];
  readonly home: Home;
  readonly stage: Home['stage'];
  readonly staleStarts: StaleStart[] = [];
  /** The guests of which a copy has run. */
  readonly replaced = new Set<string>();
  /** The guests in the order of their starts. */
  readonly starts: string[] = [];
  onStaleStart: ((start: StaleStart) => void) | undefined;
  readonly #unprotected: readonly Guest[];
  #read = 0;

  constructor(layout: Layout, extras: Extras = {}) {
    const isCron = layout.startsWith('cron');
    const guests = guestsOf(extras);
    const topologies: Partial<Record<Layout, Setup['topology']>> = { three: 'on-three', pair: 'mutual' };
    const topology = isCron ? 'two-nodes' : (topologies[layout] ?? 'on-two');
    this.layout = layout;
    this.extras = extras;
    this.guests = [...guests, ...UNPROTECTED];
    this.#unprotected = isCron ? [] : UNPROTECTED;
    this.home = new Home(
      { topology, alerts: 'buttons', job: 'all guests', isLarge: false, hasNoNas: layout.endsWith('no NAS') },
      worldOf(layout, this.guests, extras),
      isCron ? ['dns'] : guests.map(({ name }) => name),
    );
    const stage = (this.stage = this.home.stage);
    if (isCron) this.home.service = 'check-and-failover --for 55s --quiet';
    // `staleStarts` is stricter, since it also counts an original that runs alone.
    stage.rules.twoExpected = true;
    let known = new Set(stage.labs.running().map(({ node, vmid }) => `${node}/${vmid}`));
    const follow = (): void => {
      const running = stage.labs.running().filter(({ vmid }) => !isDrillVmid(vmid));
      for (const { hostname: name, node, vmid } of running.filter(
        (one) => !known.has(`${one.node}/${one.vmid}`),
      )) {
        this.starts.push(name);
        const isOriginal = guests.some((guest) => guest.vmid === vmid && guest.node === node);
        const isBesideOriginal = running.some((other) => other.hostname === name && other.vmid !== vmid);
        if (isOriginal ? this.replaced.has(name) : isBesideOriginal && !this.replaced.has(name)) {
          this.staleStarts.push({ name, at: stage.clock.now() });
          this.onStaleStart?.({ name, at: stage.clock.now() });
        }
        if (vmid > 1000) this.replaced.add(name);
      }
      known = new Set(running.map(({ node, vmid }) => `${node}/${vmid}`));
    };
    for (const lab of stage.labs.all) lab.onChange(follow);
  }

  async setUp(): Promise<void> {
    const { home, stage } = this;
    if (this.layout.startsWith('cron')) {
      stage.inventory(withBlocks(CRON_INVENTORY));
      const { output } = await this.type('init --print');
      assert.match(output, /proxwarden-boot-hold\.conf/, 'the commands to paste lack the boot hold');
      await this.step(...home.nodes.map((node) => `boot hold of ${node} installed`));
    } else {
      await home.init();
      for (const { name } of this.#unprotected) home.editor.change(name, () => '');
    }
    await this.step(3);
    this.news();
  }

  /** Carries out steps of a scenario. A number stands for that many minutes. */
  async step(...steps: (string | number)[]): Promise<void> {
    for (const step of steps)
      await (typeof step === 'number' ? this.home.minutes(step) : this.home.step(step));
  }

  /** The same with one poll a minute, which saves CPU time. */
  async slowly(...steps: (string | number)[]): Promise<void> {
    const { service } = this.home;
    this.home.service = this.layout.startsWith('cron') ? 'check-and-failover --quiet' : ONE_POLL;
    await this.step(...steps);
    this.home.service = service;
  }

  /** Runs a command at a terminal, where the owner tells the truth. */
  type(line: string, node = 'pve2'): ReturnType<typeof atTerminal> {
    const { home, stage } = this;
    stage.who = this.layout.startsWith('cron') ? 'a' : node;
    const isOff = home.nodes.map(
      (one) => [new RegExp(`Is \\S*${one} powered off`), home.isOn(one) ? 'no' : 'yes'] as const,
    );
    const hasMissed = node === 'pve1' && this.replaced.size > 0 ? 'yes' : 'no';
    return atTerminal(
      stage,
      line,
      [...isOff, [/run alone since/, hasMissed], [/Password of root/, password('root')], [/./, 'yes']],
      () => home.tick(),
    );
  }

  /** pve1 loses power, and the owner confirms the failover. `steps` come just before the command. */
  async failOver(...steps: string[]): Promise<void> {
    await this.step('kill pve1', 4);
    if (this.layout === 'cron' || this.extras.hasSecondVote === true)
      await this.step('pvecm expected 1 on pve2', 0.5);
    await this.step(...steps);
    await this.type('failover --node pve1');
  }

  /** The notifications since the last call. */
  news(): Home['inbox'] {
    const news = this.home.inbox.slice(this.#read);
    this.#read += news.length;
    return news;
  }

  /** The commands of the newest notification that has any. Of a choice, the owner takes the first way. */
  get advised(): Command[] {
    return (
      this.home.inbox
        .map(({ sent }) => commandsOf(sent, stepsOf(sent, 'alert').map(firstWay)))
        .findLast(({ length }) => length > 0) ?? []
    );
  }

  async obey(node: string): Promise<void> {
    for (const { line, on = node } of this.advised)
      await (line.startsWith('proxwarden ')
        ? this.type(line.slice('proxwarden '.length), on)
        : onNode(this.stage, on, line));
  }

  /** Where each of these guests runs, as `pve1/101`, or `` if nowhere. */
  where(...names: string[]): string[] {
    const running = this.stage.labs.running().filter(({ vmid }) => !isDrillVmid(vmid));
    return names.map((name) =>
      running.flatMap(({ hostname, node, vmid }) => (hostname === name ? `${node}/${vmid}` : [])).join(),
    );
  }

  /** Lets up to that many minutes pass. Returns whether all these guests run. */
  async runWithin(minutes: number, ...names: string[]): Promise<boolean> {
    const areUp = (): boolean => !this.where(...names).includes('');
    await this.home.minutes(minutes, areUp);
    return areUp();
  }

  /** Plays a story in a new house. An error gets the end of the log. */
  static async play(layout: Layout, extras: Extras, story: (house: House) => Promise<void>): Promise<void> {
    const house = new House(layout, extras);
    const { stage } = house;
    const killRuns = (): void => {
      for (const runner of stage.machines.alive.values()) runner.die();
      stage.machines.alive.clear();
    };
    try {
      await house.setUp();
      await story(house);
      killRuns();
      if (SHOW) console.log(stage.finish());
    } catch (error) {
      killRuns();
      const log = stage.finish();
      if (SHOW) console.log(log);
      const events = log
        .split('\n')
        .filter((line) => line !== '' && !/^\S+ +\w+:(err|out|exit|\$ .*check-and)/.test(line));
      throw new Error([String(error), ...events.slice(-LOG_LINES)].join('\n'), { cause: error });
    } finally {
      stage.close();
    }
  }
}
