/**
 * A year of a small cluster in Berlin, on virtual time, with the events of each day. Proxmox's own job backs up all guests at
 * night. ProxWarden runs as cron starts it, but on quiet days only now and then.
 */

import assert from 'node:assert/strict';
import { formatStamp } from '../../../lib/util/units.ts';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const KEPT_BACKUPS = 3;
/** The first seven weeks have polls every ten seconds, the others one run a minute. */
const QUICK_DAYS = 49;
const LOOKS = ['--for', '55s', '--every', '10s'];
/**
 * The days without events that set the cost of a run. A run reads the config of each guest that has ever been moved, and
 * by day 92 that applies to all three.
 */
const QUIET = [27, 92];

const CONTAINERS = [
  { vmid: 101, name: 'web', node: 'pve1', serves: ['http 10.0.0.101:80'] },
  { vmid: 102, name: 'db', node: 'pve2', serves: ['http 10.0.0.102:80'] },
  // Privileged: from Proxmox VE 9 on, restoring it needs one more privilege.
  {
    vmid: 103,
    name: 'wiki',
    node: 'pve3',
    serves: ['http 10.0.0.103:80'],
    config: { unprivileged: '0' },
  },
];

/** The inventory with these names for the vmids 101, 102 … */
function inventoryOf(names: readonly string[], storage: string, interval = '10s'): string {
  const plug = (node: string): string =>
    `  ${node}: { fence: [{ http: { off: { url: 'http://10.0.0.8/plug/${node}/relay?turn=off' }, status: { url: 'http://10.0.0.8/plug/${node}/relay', field: ison, off: false } } }] }`;
  return `cluster: home
api:
  endpoints: ['https://10.0.0.11:8006', 'https://10.0.0.12:8006', 'https://10.0.0.13:8006']
  token: env:PROXWARDEN_TOKEN
notify:
  to: [{ email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: p@example.org, to: anna@example.org } }]
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
${['pve1', 'pve2', 'pve3'].map(plug).join('\n')}
defaults:
  interval: ${interval}
  backup: { storage: ${storage}, maxAge: 26h, keep: ${KEPT_BACKUPS} }
  failover: { auto: true, restoreStorage: local }
  cleanup: 7d
containers:
${names.map((name, n) => `  ${name}: { vmid: ${101 + n}, nodes: [pve1, pve2, pve3], checks: [{ http: 'http://10.0.0.${101 + n}/' }] }`).join('\n')}
`;
}

type Happening = string | ((year: Year) => void | Promise<void>);

const named =
  (...names: string[]) =>
  (year: Year): void =>
    year.write({ names });

/** A node is emptied and worked on, and gets its container back. */
function worksOn(node: string, container: string, work: readonly Happening[]): Happening[] {
  return [
    `run failover ${container} --planned`,
    `run maintenance --node ${node} --for 2h --reason update`,
    ...work,
    `run maintenance end --node ${node}`,
    `run failback ${container} --keep-original`,
    'cron 2',
  ];
}

const rebooted = (node: string): Happening[] => [`reboot ${node}`, 'wait 5m', 'cron 3'];
const upgraded = (node: string): Happening[] => [(year) => year.upgrade(node), ...rebooted(node)];
/** A node fails and its container comes up elsewhere. Days later, the node is powered on again. */
const dies = (node: string, container: string): Happening[] => [
  `kill ${node}`,
  'cron 5',
  (year) => year.runsElsewhere(container, node),
];
/** An operator deletes the old copy, as ProxWarden has advised. */
const cleared = (container: string): Happening[] => [
  `run cleanup ${container} --yes ${container}`,
  (year) => year.prune(),
];
const returns = (node: string, container: string): Happening[] => [
  `plug ${node} on`,
  'wait 2m',
  'cron 3',
  `run failback ${container} --keep-original`,
  'cron 2',
];

/** The events by day. Every test run plays those of the first seven weeks. */
const DAYS: Readonly<Record<number, readonly Happening[]>> = {
  5: worksOn('pve1', 'web', rebooted('pve1')),
  10: dies('pve2', 'db'),
  12: returns('pve2', 'db'),
  15: ['run pause --reason switch'],
  20: ['run unpause', 'cron 2'],
  21: cleared('db'),
  23: [(year) => void (year.backups = false)],
  26: [(year) => void (year.backups = true), named('web', 'db', 'wiki')],
  28: [named('web', 'db', 'pages')],
  29: [named('web', 'db')],
  30: [(year) => void (year.runner = false)],
  44: [(year) => void (year.runner = true), 'cron 3'],
  // The following days are played only in the whole year.
  65: worksOn('pve2', 'db', rebooted('pve2')),
  70: [named('web', 'db', 'wiki')],
  80: dies('pve3', 'wiki'),
  81: returns('pve3', 'wiki'),
  90: cleared('wiki'),
  95: worksOn('pve1', 'web', rebooted('pve1')),
  127: returns('pve1', 'web'),
  137: cleared('web'),
  150: worksOn('pve1', 'web', upgraded('pve1')),
  151: worksOn('pve2', 'db', upgraded('pve2')),
  152: worksOn('pve3', 'wiki', upgraded('pve3')),
  // The day before, ProxWarden has reported the privilege that the upgrade made necessary.
  154: [(year) => year.grant('Sys.Modify')],
  180: [(year) => year.renameStorage()],
  190: dies('pve2', 'db'),
  191: returns('pve2', 'db'),
  200: cleared('db'),
  // ProxWarden warns 30 days before the token expires.
  215: [(year) => year.renewToken()],
  // Proxmox VE renews its certificates itself, two weeks before they expire.
  236: [(year) => year.renewCertificates()],
  240: ['plugs silent'],
  243: ['plugs well'],
  260: worksOn('pve2', 'db', rebooted('pve2')),
  // Three weeks without backups begin.
  265: [(year) => void (year.backups = false)],
  286: [(year) => void (year.backups = true)],
  290: worksOn('pve3', 'wiki', rebooted('pve3')),
  320: worksOn('pve1', 'web', rebooted('pve1')),
  344: returns('pve3', 'wiki'),
  353: cleared('wiki'),
};

/** Events after midnight in Berlin: when the clocks go forward (28 March), and in the hour that comes twice (31 October). */
const NIGHTS: typeof DAYS = {
  126: ['wait 70m', ...dies('pve1', 'web')],
  343: ['wait 70m', ...dies('pve3', 'wiki')],
};

/** The day of a line of messages. */
export function dayOf(line: string): number {
  return Number(/^day (\d+)/.exec(line)?.[1]);
}

export class Year {
  readonly stage: Stage;
  /** API calls of a quiet run: on the latest day in QUIET, and on the last day. */
  readonly quiet = { first: 0, last: 0 };
  backups = true;
  runner = true;
  #storage = 'nas';
  #looks: readonly string[] = LOOKS;
  #names: readonly string[] = ['web', 'db'];
  #calls = 0;
  readonly #begun: number;

  constructor() {
    const backups = { content: ['backup'], shared: true, export: 'nas' };
    const world = WorldFile.parse({
      pve: 8,
      zone: 'Europe/Berlin',
      storages: [
        { id: 'local', content: ['rootdir', 'images'] },
        { id: 'nas', ...backups },
        { id: 'vault', ...backups, nodes: [] },
      ],
      containers: CONTAINERS,
      backups: CONTAINERS.map(({ vmid }) => ({ vmid, age: '4h' })),
    });
    this.stage = new Stage(world, { inventory: inventoryOf(this.#names, this.#storage) });
    this.stage.certificatesEnd = this.stage.clock.now() + 250 * DAY_MS;
    for (const token of this.stage.lab.spec.tokens)
      Object.assign(token, { expire: Math.floor(this.stage.clock.now() / 1000) + (240 * DAY_MS) / 1000 });
    this.#begun = this.stage.clock.now();
    const serve = this.stage.labs.serve.bind(this.stage.labs);
    this.stage.labs.serve = (...request) => {
      this.#calls += 1;
      return serve(...request);
    };
  }

  async live(days: number): Promise<void> {
    const { clock } = this.stage;
    await this.#step('cron');
    for (let day = 1; day <= days; day += 1) {
      if (day === QUICK_DAYS + 1) {
        this.#looks = [];
        this.write({});
      }
      for (const hour of [0, 6, 12]) {
        await clock.advanceTo(this.#begun + (day - 1) * DAY_MS + hour * HOUR_MS);
        // The first day begins at noon in UTC.
        if (hour === 0) for (const step of DAYS[day] ?? []) await this.#step(step);
        if (hour === 6 && this.backups) await this.#without(this.#nightly());
        if (hour === 12) for (const step of NIGHTS[day] ?? []) await this.#step(step);
        // Quiet days have two runs.
        if (!this.runner || hour === 6) continue;
        await this.stage.cron(this.#looks);
        // The daily check would take the two runs for a schedule that is too rare, and alert.
        if (day > QUICK_DAYS && day % 3 === 0 && hour === 0) await this.stage.cron([]);
        if (hour === 12 && (QUIET.includes(day) || day === days)) await this.#cost(day);
      }
    }
    this.stage.check();
  }

  /** Counts the calls of the second of two runs, since the first may have to read older copies. */
  async #cost(day: number): Promise<void> {
    this.#calls = 0;
    await this.stage.cron([]);
    this.quiet[QUIET.includes(day) ? 'first' : 'last'] = this.#calls;
  }

  async #step(step: Happening): Promise<void> {
    if (typeof step === 'string')
      await carryOut(this.stage, step.startsWith('cron') ? `${step} ${this.#looks.join(' ')}`.trim() : step);
    else await step(this);
    await this.stage.run(this.stage.settled());
    this.stage.check();
  }

  /** Proxmox's job, which backs up all guests and keeps a few backups of each. */
  async #nightly(): Promise<void> {
    const { stage } = this;
    const guests = stage.lab.running();
    for (const { vmid } of guests) await carryOut(stage, `back up ${vmid} on ${this.#storage}`);
    // Pruning comes last, because each step checks that no backup is gone.
    for (const { vmid, node } of guests) {
      const own = stage.lab
        .status()
        .backups.filter((b) => b.vmid === vmid && b.volid.startsWith(this.#storage) && !b.protected);
      for (const { volid } of own.toSorted((a, b) => b.at - a.at).slice(KEPT_BACKUPS)) {
        const path = `/nodes/${node}/storage/${this.#storage}/content/${volid}`;
        await stage.run(stage.lab.admin('DELETE', path, []));
      }
    }
    await stage.clock.advance(60_000);
  }

  /** Tells the rules that the backups which disappear during `pruning` were meant to. */
  async #without(pruning: Promise<void>): Promise<void> {
    const volids = (): string[] => this.stage.lab.status().backups.map(({ volid }) => volid);
    const before = volids();
    await pruning;
    const left = new Set(volids());
    for (const volid of before) if (!left.has(volid)) this.stage.rules.pruned(volid);
  }

  prune(): Promise<void> {
    return this.#without(this.stage.command(['backup', 'prune', '--all']));
  }

  get names(): readonly string[] {
    return this.#names;
  }

  /**
   * The notifications that were sent, one line for each with its time and title. Days begin at noon (UTC), and times are in
   * Berlin's time zone.
   */
  messages(): string {
    return this.stage.mails
      .map(({ at, subject }) => {
        const day = Math.floor((at - this.#begun) / DAY_MS) + 1;
        return `day ${day}, ${formatStamp(at).slice(11, 16)}  ${subject.replace('[ProxWarden] ', '')}\n`;
      })
      .join('');
  }

  write({ names = this.#names, storage = this.#storage }: { names?: readonly string[]; storage?: string }) {
    this.#names = names;
    this.#storage = storage;
    this.stage.inventory(inventoryOf(names, storage, this.#looks.length === 0 ? '60s' : '10s'));
  }

  runsElsewhere(container: string, node: string): void {
    const copies = this.stage.lab.running().filter(({ hostname }) => hostname === container);
    assert.equal(copies.length, 1, `${container} runs`);
    assert.notEqual(copies[0]?.node, node);
  }

  upgrade(name: string): void {
    const { spec } = this.stage.lab;
    for (const node of spec.nodes) if (node.name === name) Object.assign(node, { version: '9.1.10' });
    if (spec.nodes.every(({ version }) => version !== undefined)) Object.assign(spec, { pve: 9 });
  }

  renameStorage(): void {
    for (const storage of this.stage.lab.spec.storages) {
      if (storage.id === 'nas') Object.assign(storage, { nodes: [] });
      if (storage.id === 'vault') Object.assign(storage, { nodes: undefined });
    }
    this.write({ storage: 'vault' });
  }

  grant(privilege: string): void {
    for (const { privileges } of this.stage.lab.spec.tokens)
      Object.assign(privileges, { '/': [...(privileges['/'] ?? []), privilege] });
  }

  renewToken(): void {
    for (const token of this.stage.lab.spec.tokens) Object.assign(token, { expire: 0 });
  }

  renewCertificates(): void {
    this.stage.certificatesEnd = this.stage.clock.now() + 730 * DAY_MS;
  }
}
