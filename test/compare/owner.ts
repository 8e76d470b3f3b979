/** The owner of a story, whose choice of a command is the only thing that depends on ProxWarden's words. */

import { MINUTE_MS } from '../../lib/util/units.ts';
import { adviceIn, type Advice } from '../faults/random/default-setup/advice.ts';
import { atTerminal, onNode } from '../faults/random/default-setup/terminal.ts';
import type { TimedHome } from './home.ts';

/** As in invariant 30. */
const MAX_COMMANDS = 4;
/** Commands that bring no guest back, and those with a placeholder. */
const NO_REMEDY =
  /^(proxwarden (maintenance|pause|cleanup|failback|backup|drill|init)\b|pvesh |\w+ destroy )|\b(NAME|NODE|VMID)\b/;
const FAILOVER = { line: 'proxwarden failover web', on: undefined };

function remedyIn(text: string, tried: readonly string[] = []): Advice | undefined {
  return adviceIn(text).find(({ line }) => !NO_REMEDY.test(line) && !tried.includes(line));
}

export class Owner {
  /** The commands that were needed to bring the guest back. */
  commands = 0;
  /** The longest wait for a command that then refused. */
  refusedAfterMinutes = 0;
  readonly #timed: TimedHome;
  readonly #patienceMs: number;
  /** The alerts before this one are outdated. */
  #firstAlert = 0;

  constructor(timed: TimedHome, patienceMinutes: number) {
    this.#timed = timed;
    this.#patienceMs = patienceMinutes * MINUTE_MS;
  }

  forgetAlerts(): void {
    this.#firstAlert = this.#timed.home.inbox.length;
  }

  /** The newest alert that names a remedy. */
  get #alert(): string {
    const alerts = this.#timed.home.inbox.slice(this.#firstAlert);
    return alerts.findLast(({ sent }) => remedyIn(sent) !== undefined)?.sent ?? '';
  }

  /** Waits until the guest serves, or nothing has been at work for that many minutes. */
  async wait(quietMinutes: number): Promise<void> {
    const timed = this.#timed;
    const limit = timed.now + this.#patienceMs;
    for (let quiet = 0; !timed.isUp && quiet < quietMinutes && timed.now < limit;) {
      await timed.tick();
      quiet = timed.isBusy ? 0 : quiet + 1;
    }
  }

  /** Runs at most that many commands from the last alert and from their output. */
  async followAlert(most: number): Promise<void> {
    let text = this.#alert;
    const tried: string[] = [];
    while (tried.length < most && !this.#timed.isUp) {
      const advice = remedyIn(text, tried);
      if (advice === undefined) return;
      tried.push(advice.line);
      const { code, output } = await this.#follow(advice);
      text = `${code === 0 ? '' : output}\n${text}`;
    }
  }

  /** Follows the advice until the guest serves. Without any, the owner asks `status`, and then tries `failover`. */
  async recover(): Promise<void> {
    const timed = this.#timed;
    let text = this.#alert;
    let failed: string[] = [];
    for (let n = 0; n < MAX_COMMANDS && !timed.isUp; n += 1) {
      if (remedyIn(text, failed) === undefined) text = (await this.type('proxwarden status web')).output;
      const mayTry = timed.stage.machines.alive.size === 0 && !failed.includes(FAILOVER.line);
      const advice = remedyIn(text, failed) ?? (mayTry ? FAILOVER : undefined);
      if (advice === undefined) {
        await this.wait(6);
        continue;
      }
      const { code, output } = await this.#follow(advice);
      failed = [...(code === 0 ? [] : failed), advice.line];
      if (code === 0) await this.wait(advice.line.startsWith('proxwarden ack') ? 20 : 5);
      text = `${code === 0 ? this.#alert : output}\n${text}`;
    }
  }

  #follow({ line, on }: Advice): ReturnType<typeof atTerminal> {
    this.commands += 1;
    this.forgetAlerts();
    return line.startsWith('proxwarden ') ? this.type(line) : this.#onNode(line, on);
  }

  async #onNode(line: string, on: string | undefined): ReturnType<typeof atTerminal> {
    const { stage } = this.#timed;
    const guest = stage.labs.containers().find(({ vmid }) => line.split(' ').includes(String(vmid)));
    return onNode(stage, on ?? guest?.node ?? 'pve1', line).then(
      () => ({ code: 0, output: '' }),
      (error: unknown) => ({ code: 1, output: String(error) }),
    );
  }

  /** Runs a command of ProxWarden at a terminal. The owner confirms only what is true. */
  async type(line: string): ReturnType<typeof atTerminal> {
    const timed = this.#timed;
    const { home, stage, now } = timed;
    const host = home.hosts.at(-1);
    if (host === undefined) return { code: null, output: '' };
    stage.who = host;
    const isOff = home.nodes.map(
      (node) => [new RegExp(`Is \\S*${node} powered off`), home.isOn(node) ? 'no' : 'yes'] as const,
    );
    const replies = [...isOff, [/run alone since/, 'no'], [/./, 'yes']] as const;
    // A command that ends within seconds must not cost the owner a minute.
    const meanwhile = (): Promise<void> => timed.tick(timed.now === now ? now + 5_000 : Infinity);
    const result = await atTerminal(stage, line.slice('proxwarden '.length), replies, meanwhile);
    timed.typedAt = timed.now;
    // 1 is a move that was tried, and failed.
    if ((result.code ?? 0) > 1)
      this.refusedAfterMinutes = Math.max(this.refusedAfterMinutes, (timed.now - now) / MINUTE_MS);
    return result;
  }
}
