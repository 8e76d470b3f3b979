/** The smart plugs and the notification receiver that ProxWarden reaches over HTTP. */

import * as z from 'zod';
import { SimulatedNtfy } from '../support/harness/ntfy.ts';

const Notification = z.object({
  title: z.string(),
  text: z.string(),
  topic: z.string(),
  urgency: z.string(),
  containers: z.array(z.string()),
});
export type Notification = z.infer<typeof Notification>;

export type Power = (node: string, state: 'on' | 'off') => Promise<void>;

export class Devices {
  readonly notifications: Notification[] = [];
  readonly ntfy = new SimulatedNtfy();
  /** Plugs that report "off" and switch nothing, since their node gets its power elsewhere. */
  readonly bypassed = new Set<string>();
  readonly #power: Power;
  /** The nodes that have crashed or lost power. */
  readonly #down = new Set<string>();
  /** The plugs that are off. */
  readonly #off = new Set<string>();

  constructor(power: Power) {
    this.#power = power;
  }

  isDown(node: string): boolean {
    return this.#down.has(node);
  }

  /** Switches a node and leaves its plug as it is. */
  power(node: string, state: 'on' | 'off'): Promise<void> {
    if (state === 'on') this.#down.delete(node);
    else this.#down.add(node);
    return this.#power(node, state);
  }

  plug(node: string): 'on' | 'off' {
    return this.#off.has(node) ? 'off' : 'on';
  }

  /** The plug reports "off" only once the node is off, and "on" before it boots. */
  async switchPlug(node: string, state: 'on' | 'off'): Promise<void> {
    if (state === 'on') this.#off.delete(node);
    await this.power(node, state);
    if (state === 'off') this.#off.add(node);
  }

  /** Handles `/plug/NODE[?turn=on|off]`, `/notify` and `/ntfy/…`, and returns the JSON body of the response. */
  async handle(path: string, body: string): Promise<string> {
    const { pathname, searchParams } = new URL(path, 'http://devices');
    if (pathname.startsWith('/ntfy/')) return (await this.ntfy.handle(path.slice('/ntfy'.length), body)).body;
    if (pathname === '/notify') {
      this.notifications.push(Notification.parse(JSON.parse(body)));
      return '{}';
    }
    const node = /^\/plug\/([\w-]+)$/.exec(pathname)?.[1];
    if (node === undefined) throw new Error(`no device at ${pathname}`);
    if (this.bypassed.has(node)) return JSON.stringify({ ison: false });
    const turn = searchParams.get('turn');
    if ((turn === 'on' || turn === 'off') && turn !== this.plug(node)) await this.switchPlug(node, turn);
    return JSON.stringify({ ison: this.plug(node) === 'on' });
  }
}
