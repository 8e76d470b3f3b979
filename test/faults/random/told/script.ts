/** Carries out the actions of one fault as their times come. */

import { guestPath } from '../../../../lib/pve/calls.ts';
import type { Home } from '../default-setup/home.ts';
import type { Action, Fault, Place } from './faults.ts';

/** In seconds. */
export interface Timing {
  readonly from: number;
  readonly lasts: number;
}

const RETRY_SECONDS = 12 * 3600;
const LOCK_SECONDS = 600;

type Terminal = (command: string) => Promise<unknown>;

export class Script {
  /** When the next action is due; Infinity: none is left, or one is running. */
  dueAt: number;
  #isActive = false;
  #copy = '';
  #locksMet = 0;
  #refusals = 0;
  readonly #home: Home;
  readonly #fault: Fault;
  readonly #place: Place;
  readonly #actions: Action[];

  constructor(home: Home, fault: Fault, { from, lasts, ...place }: Place & Timing) {
    this.#home = home;
    this.#fault = fault;
    this.#place = { ...place, guest: fault.guest ?? place.guest };
    this.dueAt = home.stage.clock.now() + from * 1000;
    this.#actions = [
      ...fault.begin,
      ...(fault.end.length === 0 ? [] : [lasts, ...fault.end]),
      ...(fault.after ?? []),
    ];
  }

  get troubles(): string[] {
    const { risk, trouble = risk && `${risk}?` } = this.#fault;
    return this.#isActive && trouble !== undefined ? [this.#filledIn(trouble)] : [];
  }

  /** Its next action has been impossible for days. */
  get isStuck(): boolean {
    return this.#refusals > 4;
  }

  /** The owner has run this command. */
  notice(command: string): void {
    if (!this.#isActive || this.#fault.endedBy?.test(command) !== true) return;
    this.dueAt = 0;
    // The fault's own end would only repeat that command.
    this.#actions.splice(0, this.#actions.indexOf(command.replace(/^proxwarden /, () => '$ ')) + 1);
  }

  /** Continues up to the next wait. */
  async continue(type: Terminal): Promise<void> {
    const home = this.#home;
    const actions = this.#actions;
    this.dueAt = Infinity;
    for (let action = actions.shift(); action !== undefined; action = actions.shift()) {
      if (typeof action === 'object' && 'secondsUntil' in action)
        action = action.secondsUntil(home.stage.clock.now());
      // Proxmox VE would refuse the change, so the owner tries again later.
      const mustWait = typeof action === 'string' && !this.#isPossible(action);
      if (mustWait) actions.unshift(action);
      this.#refusals = mustWait ? this.#refusals + 1 : 0;
      if (typeof action === 'number' || mustWait) {
        this.dueAt = home.stage.clock.now() + (typeof action === 'number' ? action : RETRY_SECONDS) * 1000;
        return;
      }
      this.#isActive = actions.length >= (this.#fault.after?.length ?? 0);
      if (typeof action === 'function') action(home, this.#place);
      else if (typeof action === 'object')
        actions.unshift(...(action.when(home, this.#place) ? action.actions : []));
      else if (action.startsWith('$ ')) await type(`proxwarden ${this.#filledIn(action.slice(2))}`);
      else if (action.startsWith('# ')) await type(this.#filledIn(action.slice(2)));
      else if (await this.#findsLock(action)) this.#retryLater(action);
    }
    this.#isActive = false;
  }

  get #running() {
    const { containers } = this.#home.stage.lab.status();
    return containers.find(({ hostname, state }) => hostname === this.#place.guest && state === 'running');
  }

  #isPossible(action: string): boolean {
    // A change is also reverted if it keeps the guest from starting.
    const needsGuest = action.includes('VMID') || (action.includes('CURRENT') && this.#copy === '');
    if (needsGuest && this.#running === undefined) return false;
    return !/^(api|stop|#) /.test(action) || this.#isManageable();
  }

  #isManageable(): boolean {
    const nodes = this.#home.stage.lab
      .nodeStatus()
      .filter(({ name, power }) => power === 'on' || this.#copy.includes(name));
    return (
      nodes.length > 0 &&
      nodes.every(({ quorate, api, hung, network }) => quorate && api && !hung && network === 'up')
    );
  }

  /** Plays the step. Returns true if Proxmox VE refuses it because a backup or a restore has locked the guest. */
  async #findsLock(step: string): Promise<boolean> {
    try {
      await this.#step(step);
      return false;
    } catch (error) {
      if (!/^Error: PUT .* is locked/.test(String(error))) throw error;
      return true;
    }
  }

  /** An interrupted restore keeps its lock for good, and the owner then gives up. */
  #retryLater(step: string): void {
    this.#locksMet += 1;
    if (this.#locksMet > 3) this.#actions.length = 0;
    else this.#actions.unshift(LOCK_SECONDS, step);
  }

  async #step(step: string): Promise<void> {
    const home = this.#home;
    const { node } = this.#place;
    const running = this.#running;
    if (/^stop of|CURRENT/.test(step) && running !== undefined) this.#copy = guestPath(running.node, running);
    if (step.startsWith('stop of') && running === undefined) this.#actions.length = 0;
    if (step.includes('COPY') && running !== undefined) return;
    for (const one of home.nodes) {
      const isMeant = step.includes('ALL') || step.includes('OTHERS') !== (one === node);
      const isPossible = home.isOn(one)
        ? !step.startsWith('revive')
        : !/^(kill|shutdown|reboot|hang)/.test(step);
      if (isMeant && isPossible) await home.step(this.#filledIn(step.replace(/ALL|OTHERS/, one)));
    }
  }

  #filledIn(text: string): string {
    const { node, guest } = this.#place;
    return text
      .replace('NODE', node)
      .replace('GUEST', guest)
      .replace('SENTINEL', `99998000${node.slice(-1)}`)
      .replace('VMID', () => String(this.#running?.vmid))
      .replace('ARCHIVE', () => this.#home.stage.backup(102, 1))
      .replace(/COPY|CURRENT/, this.#copy);
  }
}
