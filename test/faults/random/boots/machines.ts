/** The machines of a house, what works while some of them are off, and what a node can know meanwhile. */

import type { House } from './house.ts';

export const MACHINES = ['pve1', 'pve2', 'pve3', 'NAS', 'QDevice', 'cron host', 'modem'] as const;
type Machine = (typeof MACHINES)[number];

const MINUTE_MS = 60_000;

export class Machines {
  readonly #house: House;
  /** When each machine that is on has booted. */
  readonly #bootedAt = new Map<Machine, number>();
  /** Since when the nodes can read the NAS, and since when alerts get out; undefined: they do not. */
  #nasSince: number | undefined = -Infinity;
  #alertsSince: number | undefined = -Infinity;
  #alertsFailedAt = -Infinity;

  constructor(house: House) {
    this.#house = house;
    for (const name of MACHINES) if (this.#has(name)) this.#bootedAt.set(name, -Infinity);
  }

  /** `seconds`: the time until the nodes have lost power, if that is already scheduled. */
  async losePower(seconds = 0, minutes = 2): Promise<void> {
    const { home, stage } = this.#house;
    await home.minutes(seconds / 60, () => !home.isOn('pve2'));
    for (const node of home.nodes) if (home.isOn(node)) await home.step(`kill ${node}`);
    if (this.#has('QDevice')) await home.step('qdevice gone');
    home.brokenHosts.add('a');
    this.#bootedAt.clear();
    // Until now, the owner has kept the NAS and the alerts working, so that a failover was possible.
    for (const lab of stage.labs.all) lab.onChange(() => this.#followGuests());
    this.#followGuests();
    await home.minutes(minutes);
  }

  async boot(...names: Machine[]): Promise<void> {
    const { home, stage } = this.#house;
    for (const name of names) {
      if (!this.#has(name) || this.#bootedAt.has(name)) continue;
      this.#bootedAt.set(name, stage.clock.now());
      stage.note('then', `${name} gets power`);
      if (name === 'cron host') home.brokenHosts.delete('a');
      else if (name === 'QDevice') await home.step('qdevice back');
      else if (name.startsWith('pve')) await home.step(`revive ${name}`);
      this.#followGuests();
    }
  }

  /** The guests without which the nodes cannot read the NAS. */
  get #nasNeeds(): string[] {
    const { isNasNamed, usesDns, vaultOn } = this.#house.extras;
    return [
      ...(isNasNamed === true && usesDns === true ? ['dns'] : []),
      ...(vaultOn === undefined ? [] : ['vault']),
    ];
  }

  /** The guest that is the ntfy server, or the router on the way to it. */
  get #alertsNeed(): string[] {
    const { hasNtfyGuest, hasGateway } = this.#house.extras;
    return hasNtfyGuest === true ? ['ntfy'] : hasGateway === true ? ['edge'] : [];
  }

  #followGuests(): void {
    const { stage, extras } = this.#house;
    const now = stage.clock.now();
    const run = (names: readonly string[]): boolean => !this.#house.where(...names).includes('');
    const isHeard = (extras.hasNtfyGuest === true || this.#bootedAt.has('modem')) && run(this.#alertsNeed);
    if (!isHeard && this.#alertsSince !== undefined) this.#alertsFailedAt = now;
    this.#alertsSince = isHeard ? (this.#alertsSince ?? now) : undefined;
    stage.ntfy.status = isHeard ? 200 : 503;

    const isMounted = (extras.vaultOn !== undefined || this.#bootedAt.has('NAS')) && run(this.#nasNeeds);
    if (!this.#has('NAS') || isMounted === (this.#nasSince !== undefined)) return;
    this.#nasSince = isMounted ? now : undefined;
    for (const lab of stage.labs.all) lab[isMounted ? 'mount' : 'unmount']('nas');
  }

  /** Whether an alert would get out once the guests have started. */
  get canAlert(): boolean {
    return this.#house.extras.hasNtfyGuest === true || this.#bootedAt.has('modem');
  }

  /** Whether Proxmox VE starts the guests of this node. */
  isQuorate(node: string): boolean {
    const { labs } = this.#house.stage;
    return labs.nodes().some(({ name, power, quorate }) => name === node && power === 'on' && quorate);
  }

  /** Whether no information could have kept this original from starting now, or the house could not wait for it. */
  mayStartUnknowingly(guest: string): boolean {
    const { layout, stage, home } = this.#house;
    const now = stage.clock.now();
    // A machine needs a minute to boot, and a separate host another one until it polls.
    const upMs = (name: Machine): number => now - (this.#bootedAt.get(name) ?? Infinity);
    if (upMs('pve1') < 3 * MINUTE_MS || upMs('pve2') >= MINUTE_MS) return false;
    // These start although the NAS shows their copy.
    if (guest === 'edge' || (layout === 'pair' && guest === 'dns')) return true;
    const isCron = layout.startsWith('cron');
    if (isCron && upMs('cron host') >= 2 * MINUTE_MS) return false;
    if (isCron && upMs('pve1') >= 30 * MINUTE_MS) return true;
    // A poll takes its time, and the start follows it.
    const hasLasted = (since: number | undefined): boolean => now - (since ?? Infinity) >= MINUTE_MS;
    if (this.#has('NAS') && hasLasted(this.#nasSince)) return false;
    if (isCron || this.#nasNeeds.includes(guest)) return true;
    const isHeard = home.inbox.some(({ at }) => at > this.#alertsFailedAt && at > now - upMs('pve1'));
    if (isHeard && hasLasted(this.#alertsSince)) return false;
    return this.#alertsNeed.includes(guest) || (layout !== 'pair' && upMs('pve1') >= 33 * MINUTE_MS);
  }

  #has(name: Machine): boolean {
    const { layout, home, extras } = this.#house;
    if (name === 'NAS') return layout === 'pair' ? extras.hasPairNas === true : !layout.endsWith('no NAS');
    if (name === 'QDevice') return layout.includes('QDevice');
    if (name === 'modem') return true;
    return name === 'cron host' ? layout.startsWith('cron') : home.nodes.includes(name);
  }
}
