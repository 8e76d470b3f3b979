/** An owner who knows only the notifications, and the output of the commands in them. They confirm only what is true. */

import assert from 'node:assert/strict';
import type { Home, Received } from './home.ts';
import { sharesState, isStandalone } from './setups.ts';
import { atTerminal, onNode } from './terminal.ts';

export interface Advice {
  readonly line: string;
  /** The node on which to run it, if the text names one. */
  readonly on: string | undefined;
}

const COMMAND =
  /(?:\b[Oo]n (pve\d),? (?:as root,? )?run )?`((?:proxwarden|pct|qm|pvesh|pvecm) [^`]+)`(?=(?:(?:,| and|, then) `[^`]+`)*(?: as root)? on (?:node )?(pve\d)|)/g;
/** These commands change nothing. */
const REPORT =
  /^(\w+ (status|check|decide|doctor|audit|history|validate|get|mount|unmount)( |$)|.*--(dry-run|help))/;
/** `rebootGrace`, the five minutes of invariant 17, and time for the recovery. */
const PATIENCE_MS = 25 * 60_000;

export function adviceIn(
  text: string,
  host = /Run proxwarden on (?:the host )?(pve\d)/.exec(text)?.[1],
): Advice[] {
  return [...text.matchAll(COMMAND)]
    .flatMap(([, before, lines = '', after]) =>
      lines
        .split(' && ')
        .map((line) => ({ line, on: after ?? before ?? (line.startsWith('proxwarden') ? host : undefined) })),
    )
    .filter(({ line }) => !REPORT.test(line));
}

export class Owner {
  presses = 0;
  readonly #home: Home;
  #read = 0;
  /** The advice that has not been followed yet, oldest first. */
  #open: Advice[] = [];

  constructor(home: Home) {
    this.#home = home;
  }

  /** Follows each new alert until these guests are up. `wish`: the button to prefer over the first one. */
  async recover(guests: readonly string[], wish = /./): Promise<void> {
    const home = this.#home;
    const isUp = (): boolean => !guests.some((name) => home.down.includes(name));
    const { clock } = home.stage;
    for (const end = clock.now() + PATIENCE_MS; !isUp();) {
      assert.ok(
        clock.now() < end,
        `12: the notifications do not lead to the recovery of ${home.down.join(', ')}`,
      );
      const label = this.#unread()
        .findLast(({ buttons }) => buttons.length > 0)
        ?.buttons.toSorted((a, b) => Number(wish.test(b)) - Number(wish.test(a)))[0];
      if (label === undefined) await this.follow(/^(?!pvesh|proxwarden (failback|cleanup))/, isUp);
      else {
        this.#open = this.#open.filter(({ line }) => line.startsWith('pvesh'));
        this.presses += 1;
        await home.step(`press /^${label.replaceAll(/[^\w ]/g, '.')}$/`);
      }
      await home.tick();
    }
  }

  /** Runs the advised commands that match, including those that their output advises. */
  async follow(pattern: RegExp, isDone = (): boolean => false): Promise<void> {
    const ran = new Set<string>();
    for (;;) {
      this.#unread();
      const advice = this.#open.find(({ line }) => pattern.test(line));
      if (advice === undefined) return;
      this.#open = this.#open.filter((other) => other !== advice);
      const key = JSON.stringify(advice);
      if (!ran.has(key) && !isDone()) await this.#run(advice);
      ran.add(key);
    }
  }

  /** Discards the advice about an event that is over. */
  forget(): void {
    this.#unread();
    this.#open = [];
  }

  #unread(): Received[] {
    const unread = this.#home.inbox.slice(this.#read);
    this.#read += unread.length;
    for (const advice of unread.flatMap(({ sent }) => adviceIn(sent)))
      this.#open = [...this.#open.filter((older) => !isReplacedBy(older, advice)), advice];
    return unread;
  }

  async #run({ line, on }: Advice): Promise<void> {
    const home = this.#home;
    const { stage, hosts } = home;
    if (!line.startsWith('proxwarden ')) {
      await onNode(stage, on ?? this.#nodeFor(line), line);
      return home.minutes(1 / 3);
    }
    const host =
      hosts.find((one) => hosts.length === 1 || one === on) ??
      (sharesState(home.setup) ? hosts[0] : undefined);
    assert.ok(host !== undefined, `9: the advice names no host for \`${line}\``);
    if (home.brokenHosts.has(host)) return;
    stage.who = host;
    const { output, code } = await atTerminal(
      stage,
      line.slice('proxwarden '.length),
      [
        ...home.nodes.map(
          (node) => [new RegExp(`Is \\S*${node} powered off`), home.isOn(node) ? 'no' : 'yes'] as const,
        ),
        [/run alone since/, 'no'],
        [/guest's name/, home.editor.presentName(line.split(' ')[2] ?? '')],
        [/\?/, 'yes'],
      ],
      () => home.tick(),
    );
    if (/renamed[^]*→ run the command again/.test(output)) return this.#run({ line, on });
    const next = adviceIn(output, home.nodes.includes(host) ? host : undefined).filter(
      (advice) => advice.line !== line,
    );
    home.expect(
      code === 0 || code === null || next.length > 0,
      `9: the advised \`${line}\` has failed, and names no other command`,
    );
    this.#open.push(...next);
  }

  /** The owner can see which node has a guest, and any node of a cluster can change a job. */
  #nodeFor(line: string): string {
    const home = this.#home;
    const guest = home.stage.labs.containers().find(({ vmid }) => String(vmid) === line.split(' ')[2]);
    const [first = '', second] = home.nodes.filter((node) => home.isOn(node));
    assert.ok(
      guest !== undefined || second === undefined || !isStandalone(home.setup),
      `9: the advice names no node for \`${line}\``,
    );
    return guest?.node ?? first;
  }
}

/** The owner obeys the newest message, so a failback of several guests replaces that of one. */
function isReplacedBy(older: Advice, newer: Advice): boolean {
  const guestsOf = ({ line }: Advice): string[] =>
    /^proxwarden failback ([^-]+)$/.exec(line)?.[1]?.split(' ') ?? [];
  const [some, all] = [guestsOf(older), guestsOf(newer)];
  return some.length > 0 && some.length < all.length && some.every((guest) => all.includes(guest));
}
