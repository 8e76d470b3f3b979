/** A home with automatic failover and the guest `web`, whose only target is pve2. Its owner runs no command. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { password } from '../../secrets.ts';
import { withBlocks } from '../../support/harness/inventory.ts';
import { readmeSetup } from '../../support/harness/readme.ts';
import { Stage } from '../../support/harness/stage.ts';
import { perform, type Step } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';
import { LOG_LINES, SHOW } from '../../support/switches.ts';
import { isReadme, type Mode, type Row } from './table.ts';

/** The README's inventory, with the lab's token and guest. */
function readmeInventory(): string {
  return readmeSetup()
    .inventory.replace(/token: .*\n.*tls: .*/, 'token: env:PROXWARDEN_TOKEN')
    .replace('restoreStorage: local-lvm', 'restoreStorage: pool')
    .replace(/^notify:.*\n/m, '')
    .replace('dns:', 'web:')
    .replace('10.0.0.53:53', '10.0.0.101:80');
}

const ATTACHED = { pool: 'family', acl: { 'ben@pve': 'PVEVMUser' }, firewall: 'policy_in: ACCEPT' };
const SHELL = 'shell: { ssh: { user: root } }\n';

function withMode(inventory: string, mode: Mode): string {
  const set = (key: string): string => inventory.replace('failover: { ', `failover: { ${key}, `);
  if (mode === 'default') return inventory;
  if (mode === 'standby')
    return inventory.replace('nodes: [pve2],', 'nodes: [pve2], standby: { node: pve2 },');
  if (mode === 'autostart: proxwarden') return set(mode);
  return set(mode === 'same-vmid' ? 'identity: same-vmid' : mode) + SHELL;
}

export class Unattended {
  readonly stage: Stage;
  readonly #hosts: readonly string[];
  readonly #argv: readonly string[];
  readonly #mode: Mode | undefined;
  /** The calls before the story, which has a standby by then. */
  #earlierCalls = 0;
  #stoppedMs = 0;
  #stoppedAt: number | null = null;

  /** `edit` changes the inventory. With a `mode`, web also has a permission, a pool and firewall rules. */
  constructor(layout: Row['layout'], edit = (text: string): string => text, mode?: Mode) {
    const nodes = ['pve1', 'pve2', 'pve3'].slice(0, layout === 'two nodes' || isReadme(layout) ? 2 : 3);
    const isVm = layout.endsWith('a VM');
    const web = {
      vmid: 101,
      name: 'web',
      node: 'pve1',
      storage: 'pool',
      diskMiB: 1000,
      serves: ['http 10.0.0.101:80 after 10s'],
      ...(mode === undefined ? {} : ATTACHED),
    };
    const world = WorldFile.parse({
      nodes,
      qdevice: layout === 'two nodes',
      onNodes: layout === 'all nodes',
      rootLogin: true,
      drills: mode === 'standby',
      throughputMiB: 50,
      storages: [
        { id: 'local', content: ['iso'] },
        { id: 'pool', type: 'lvmthin', content: ['rootdir', 'images'] },
        { id: 'nas', type: layout === 'a backup server' ? 'pbs' : 'nfs', content: ['backup'], shared: true },
      ],
      containers: isVm ? [] : [web],
      vms: isVm ? [web] : [],
      backups: [{ vmid: 101, age: '4h' }],
    });
    const inventory = edit(
      isReadme(layout)
        ? readmeInventory()
        : withBlocks(`cluster: home
api: $${nodes.length === 2 ? 'two' : 'three'}-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
${nodes.map((node) => `  ${node}: $plug`).join('\n')}
notify:
  to: [email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }]
defaults:
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: pool${layout === 'the default restart' ? '' : ', restart: 0'} }
guests:
  web: { vmid: 101, nodes: [pve2], checks: [http: 'http://10.0.0.101/'] }
`),
    );
    this.stage = new Stage(world, { inventory: withMode(inventory, mode ?? 'default') });
    this.#mode = mode;
    // The backup has the rules from before this change.
    if (mode !== undefined) this.stage.lab.setFirewall(101, 'policy_in: DROP');
    this.#hosts = layout === 'all nodes' ? nodes : [];
    this.#argv = isReadme(layout)
      ? readmeSetup().argv
      : ['check-and-failover', ...(layout === 'all nodes' ? ['--detach'] : [])];
    this.stage.lab.onChange(() => this.#countStoppedTime());
    if (layout !== 'a password') return;
    const file = join(this.stage.folder, 'home.password');
    writeFileSync(file, `${password('root')}\n`, { mode: 0o600 });
    this.stage.inventory(
      inventory.replace('token: env:PROXWARDEN_TOKEN', `user: root@pam\n  password: 'file:${file}'`),
    );
  }

  #countStoppedTime(): void {
    const now = this.stage.clock.now();
    this.#stoppedMs += now - (this.#stoppedAt ?? now);
    this.#stoppedAt = this.stage.labs.running().length === 0 ? now : null;
  }

  /** The total time during which no copy of web has run. */
  get stoppedMinutes(): number {
    this.#countStoppedTime();
    return this.#stoppedMs / 60_000;
  }

  step(...steps: Step[]): Promise<void> {
    return perform(this.stage, ...steps);
  }

  /** Starts a run each minute, whether or not the last one has ended, for that long or until `isDone`. */
  async minutes(count: number, isDone = (): boolean => false): Promise<void> {
    const { stage } = this;
    const isOn = (node: string) =>
      stage.lab.nodeStatus().some(({ name, power }) => name === node && power === 'on');
    for (let n = 0; n < count && !isDone(); n += 1) {
      for (const host of this.#hosts.length === 0 ? ['a'] : this.#hosts.filter(isOn)) {
        stage.who = host;
        stage.background(this.#argv);
      }
      await stage.clock.advance(60_000);
      stage.check();
    }
  }

  /** The node on which web serves. */
  get node(): string | undefined {
    return this.stage.labs.running().find(({ services }) => services.every(({ up }) => up))?.node;
  }

  get record() {
    return this.stage.machines.state(this.stage.who).containers['web'];
  }

  /** Whether the backup from before the story was restored. */
  get hasLostData(): boolean {
    // `calls` lacks a request that a node serves only after its run has ended.
    const isSource = /08[_:]00[_:]00/.test(this.record?.current?.source ?? '');
    const isStandby = this.calls(/999100101.status.start/) > 0;
    return isSource || isStandby || this.calls(/^POST \S+\/(lxc|qemu) .*08[_:]00[_:]00/) > 0;
  }

  calls(pattern: RegExp): number {
    return this.stage.labs.calls.slice(this.#earlierCalls).filter((call) => pattern.test(call)).length;
  }

  /** Invariant 11. `hasOldRules`: the vmid belongs to a copy from the old backup, which has brought its firewall file. */
  assertAttachedIntact(hasOldRules = false): void {
    assert.deepEqual(this.stage.lab.attachedTo(101), [
      'ben@pve has PVEVMUser',
      'in pool family',
      `firewall policy_in: ${hasOldRules ? 'ACCEPT' : 'DROP'}`,
    ]);
  }

  async #awaitStandby(): Promise<void> {
    await this.minutes(2);
    assert.ok(
      this.stage.labs.containers().some(({ vmid }) => vmid === 999_100_101),
      'web has no standby',
    );
    this.#earlierCalls = this.stage.labs.calls.length;
  }

  async play(story: (home: this) => Promise<void>): Promise<void> {
    const { stage } = this;
    try {
      await this.minutes(1);
      if (this.#mode === 'standby') await this.#awaitStandby();
      await story(this);
    } catch (error) {
      const log = stage.finish().split('\n').slice(-LOG_LINES).join('\n');
      throw new Error(`${error instanceof Error ? error.message : String(error)}\n${log}`, { cause: error });
    } finally {
      if (SHOW)
        console.log(
          stage.finish(),
          stage.mails.map(({ subject, text }) => `\n${subject}\n${text}`).join('\n'),
        );
      for (const runner of stage.machines.alive.values()) runner.die();
      stage.close();
    }
  }
}
