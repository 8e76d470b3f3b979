/** The machines of a house, and what a node can know while some of them are off. */

import { ANSWER_SECONDS } from '../../../../lib/model/cluster/boot-hold.ts';
import type { House } from './house.ts';

export const MACHINES = ['pve1', 'pve2', 'pve3', 'NAS', 'QDevice', 'cron host'] as const;
type Machine = (typeof MACHINES)[number];

export class Machines {
  readonly #house: House;
  /** When each machine that is on has booted. */
  readonly #bootedAt = new Map<Machine, number>();

  constructor(house: House) {
    this.#house = house;
    for (const name of MACHINES) if (this.#has(name)) this.#bootedAt.set(name, -Infinity);
  }

  /** `seconds`: the time until the nodes have lost power, if that is already scheduled. */
  async losePower(seconds: number): Promise<void> {
    const { home } = this.#house;
    await home.minutes(seconds / 60, () => !home.isOn('pve2'));
    for (const node of home.nodes) if (home.isOn(node)) await home.step(`kill ${node}`);
    if (this.#has('NAS')) await home.step('unmount nas');
    if (this.#has('QDevice')) await home.step('qdevice gone');
    home.brokenHosts.add('a');
    this.#bootedAt.clear();
    await home.minutes(2);
  }

  async boot(name: Machine): Promise<void> {
    const { home, stage } = this.#house;
    if (!this.#has(name) || this.#bootedAt.has(name)) return;
    this.#bootedAt.set(name, stage.clock.now());
    if (name === 'cron host') home.brokenHosts.delete('a');
    else
      await home.step(name === 'NAS' ? 'mount nas' : name === 'QDevice' ? 'qdevice back' : `revive ${name}`);
  }

  /** Whether the node is on, and may start guests without the other nodes. */
  canRunAlone(node: Machine): boolean {
    return this.#bootedAt.has(node) && (this.#house.layout === 'pair' || this.#bootedAt.has('QDevice'));
  }

  /** Whether no information could have kept this original from starting now. */
  mayStartUnknowingly(guest: string): boolean {
    const { layout, stage } = this.#house;
    // A machine needs a minute to boot, and a separate host another one until it polls.
    const upMs = (name: Machine): number => stage.clock.now() - (this.#bootedAt.get(name) ?? Infinity);
    if (layout === 'cron, QDevice') return upMs('cron host') < 120_000 && upMs('pve2') < 60_000;
    return (
      layout === 'pair' && guest === 'dns' && upMs('pve1') >= ANSWER_SECONDS * 1000 && upMs('pve2') < 60_000
    );
  }

  #has(name: Machine): boolean {
    const { layout, home } = this.#house;
    if (name === 'NAS') return layout !== 'pair' && !layout.endsWith('no NAS');
    if (name === 'QDevice') return layout.includes('QDevice');
    return name === 'cron host' ? layout.startsWith('cron') : home.nodes.includes(name);
  }
}
