/** The owner of a story, who reads only titles and steps, and runs their commands as printed, deletions included. */

import { MINUTE_MS } from '../../lib/util/units.ts';
import { atTerminal, onNode } from '../faults/random/default-setup/terminal.ts';
import type { TimedHome } from './home.ts';
import { asksToAct, commandsOf, stepsOf, type Command } from './steps.ts';

/** As in invariant 30. */
const MAX_COMMANDS = 4;
const START_MS = 30_000;

type Result = Awaited<ReturnType<typeof atTerminal>>;

export class Owner {
  /** The commands that were needed to bring the guest back. */
  commands = 0;
  /** The longest wait for a command that then refused. */
  refusedAfterMinutes = 0;
  /** When the owner last ran a command that succeeded, after which an earlier step is used up. */
  obeyedAt = 0;
  /** The end of the owner's pause or maintenance. */
  suspendedUntil = 0;
  /** For each `failover` that the owner has run, the number of the lab's calls before it. */
  readonly failoversAt: number[] = [];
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

  get #alerts(): string[] {
    return this.#timed.home.inbox.slice(this.#firstAlert).map(({ sent }) => sent);
  }

  get isAsked(): boolean {
    return this.#alerts.some(asksToAct);
  }

  /** The commands of the newest alert that has any. */
  get #advised(): Command[] {
    const all = this.#alerts.map((text) => this.#useful(commandsOf(text, stepsOf(text, 'alert'))));
    return all.findLast(({ length }) => length > 0) ?? [];
  }

  /** Leaves out what brings no guest back, and what applies only to a node that has failed. */
  #useful(commands: readonly Command[]): Command[] {
    const { home } = this.#timed;
    return commands.filter(({ line }) => {
      const failed = /^proxwarden failover --node (?:\S+\/)?(\S+)/.exec(line)?.[1];
      if (failed !== undefined) return !home.isOn(failed);
      if (line.startsWith('pvecm ')) return !home.nodes.every((node) => home.isOn(node));
      return !/^(proxwarden (maintenance|pause|backup|drill|init)|pvesh) /.test(`${line} `);
    });
  }

  /** Waits until the guest serves, or nothing has been at work for that many minutes. */
  async wait(quietMinutes: number, isDone = (): boolean => false): Promise<void> {
    const timed = this.#timed;
    const limit = timed.now + this.#patienceMs;
    for (let quiet = 0; !timed.areAllUp && !isDone() && quiet < quietMinutes && timed.now < limit;) {
      await timed.tick();
      quiet = timed.isBusy ? 0 : quiet + 1;
    }
  }

  /** Runs at most that many commands from the last alert and from their output. */
  async followAlert(most: number): Promise<void> {
    let open = this.#advised;
    const tried: string[] = [];
    while (tried.length < most && !this.#timed.areAllUp) {
      const command = open.find(({ line }) => !tried.includes(line));
      if (command === undefined) return;
      tried.push(command.line);
      const { code, output } = await this.#follow(command);
      if (code !== 0) open = [...this.#printed(output), ...open];
    }
  }

  /**
   * Follows the advice until the guest serves. A command that has failed is repeated once another one has succeeded.
   * Without any advice, the owner asks `status`, and then tries `failover`.
   */
  async recover(): Promise<void> {
    const timed = this.#timed;
    let open = this.#advised;
    let failed: string[] = [];
    const doneOnNodes: string[] = [];
    const next = (): Command | undefined =>
      open.find(({ line }) => ![...failed, ...doneOnNodes].includes(line));
    for (let n = 0; n < MAX_COMMANDS && !timed.areAllUp; n += 1) {
      const [guest] = timed.down;
      const failover = { line: `proxwarden failover ${guest}`, on: undefined };
      if (next() === undefined)
        open = [...this.#printed((await this.type(`proxwarden status ${guest}`)).output), ...open];
      const mayTry = timed.stage.machines.alive.size === 0 && !failed.includes(failover.line);
      const command = next() ?? (mayTry ? failover : undefined);
      if (command === undefined) {
        await this.wait(6);
        continue;
      }
      const { code, output } = await this.#follow(command);
      if (code !== 0) {
        failed.push(command.line);
        open = [...this.#printed(output), ...open];
        // A run may have been quicker.
        if (timed.stage.machines.alive.size > 0) await this.wait(1);
        continue;
      }
      failed = [];
      if (!command.line.startsWith('proxwarden ')) doneOnNodes.push(command.line);
      open = open.filter(({ line }) => line !== command.line);
      // A deletion, or the lowering of the votes, only prepares the next command.
      if (
        next() === undefined ||
        /^proxwarden (ack|failover|failback)|^\w+ (start|resume|reboot)/.test(command.line)
      )
        await this.wait(command.line.startsWith('proxwarden ack') ? 20 : 5);
      else await timed.until(timed.now + MINUTE_MS);
      open = [...this.#advised, ...open];
    }
    await this.wait(2);
  }

  /** Runs a command, and while it is refused, up to two that its step names instead. Returns all output. */
  async insist(line: string): Promise<string> {
    let [command, all]: [Command | undefined, string] = [{ line, on: undefined }, ''];
    for (let n = 0; n < 3 && command !== undefined; n += 1) {
      const { code, output } = await this.#run(command);
      all += `${output}\n`;
      const wasRemedy: boolean = !command.line.startsWith(line.split(' ').slice(0, 3).join(' '));
      const [advised] = commandsOf(output, stepsOf(output, 'terminal'));
      command = code === 0 ? (wasRemedy ? { line, on: undefined } : undefined) : advised;
    }
    return all;
  }

  #printed(output: string): Command[] {
    return this.#useful(commandsOf(output, stepsOf(output, 'terminal')));
  }

  #follow(command: Command): Promise<Result> {
    this.commands += 1;
    this.forgetAlerts();
    return this.#run(command);
  }

  async #run({ line, on }: Command): Promise<Result> {
    if (!line.startsWith('proxwarden ')) return this.#onNode(line, on);
    const result = await this.type(line, on);
    // The one edit of the inventory that a step asks for in so many words.
    const node = /confirmation for (\w+); add `- manual` to its fence list/.exec(result.output)?.[1];
    if (node === undefined) return result;
    this.#timed.allowManualFence(node);
    return this.type(line, on);
  }

  async #onNode(line: string, on: string | undefined): Promise<Result> {
    const timed = this.#timed;
    const { stage } = timed;
    const guest = stage.labs.containers().find(({ vmid }) => line.split(' ').includes(String(vmid)));
    try {
      for (const part of line.split(' && ')) await onNode(stage, on ?? guest?.node ?? 'pve1', part);
    } catch (error) {
      return { code: 1, output: String(error) };
    }
    timed.onChange('the owner acts');
    const { now } = timed;
    timed.typedAt = now;
    // The lab's start returns at once. A real one prints its failure, after which its step still applies.
    if (!/^\w+ start /.test(line)) this.obeyedAt = now;
    else
      stage.later(START_MS, async () => {
        if (stage.labs.running().some(({ vmid }) => vmid === guest?.vmid))
          this.obeyedAt = Math.max(this.obeyedAt, now);
      });
    return { code: 0, output: '' };
  }

  /** Runs a command of ProxWarden at a terminal. The owner confirms only what is true. */
  async type(line: string, on?: string): Promise<Result> {
    const timed = this.#timed;
    const { home, stage, now } = timed;
    const usual = home.setup.topology === 'mutual' ? timed.running?.node : undefined;
    const host = home.hosts.find((each) => each === (on ?? usual)) ?? home.hosts.at(-1);
    if (host === undefined) return { code: null, output: '' };
    stage.who = host;
    const isOff = home.nodes.map(
      (node) => [new RegExp(`Is \\S*${node} powered off`), home.isOn(node) ? 'no' : 'yes'] as const,
    );
    const guest = home.names.find((name) => line.split(' ').includes(name)) ?? 'web';
    const replies = [...isOff, [/run alone since/, 'no'], [/guest's name/, guest], [/./, 'yes']] as const;
    const meanwhile = (): Promise<void> => {
      // A failover may first wait for an automatic one, and is the owner's action until it ends.
      if (line.startsWith('proxwarden failover')) timed.onChange('the owner acts');
      // A command that ends within seconds must not cost the owner a minute.
      return timed.tick(timed.now === now ? now + 5_000 : Infinity);
    };
    if (!line.startsWith('proxwarden status')) timed.onChange('the owner acts');
    if (line.startsWith('proxwarden failover')) this.failoversAt.push(stage.labs.calls.length);
    const result = await atTerminal(stage, line.slice('proxwarden '.length), replies, meanwhile);
    timed.typedAt = timed.now;
    if (result.code === 0 && !line.startsWith('proxwarden status')) this.obeyedAt = now;
    const minutes = /^proxwarden (?:pause|maintenance).* --for (\d+)m/.exec(line)?.[1];
    if (minutes !== undefined) {
      this.suspendedUntil = timed.now + Number(minutes) * MINUTE_MS;
      timed.onChange('a suspension ends', this.suspendedUntil);
    }
    // 1 is a move that was tried, and failed.
    if ((result.code ?? 0) > 1 && !line.startsWith('proxwarden status'))
      this.refusedAfterMinutes = Math.max(this.refusedAfterMinutes, (timed.now - now) / MINUTE_MS);
    return result;
  }
}
