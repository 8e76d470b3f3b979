/** Judges the notifications of a story by invariants 17 and 18, from the lab's truth. It reads no state of ProxWarden. */

import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../lib/util/units.ts';
import type { Received } from '../faults/random/default-setup/home.ts';
import type { TimedHome } from './home.ts';
import type { Meter } from './meter.ts';
import type { Owner } from './owner.ts';
import { asksToAct, commandsOf, isEmptyStep, stepsOf } from './steps.ts';
import { concerns } from './transcript.ts';

/** How long a notification that asks for nothing holds. */
const HOLD_MS = 20 * MINUTE_MS;
/** An operation still makes progress while it transfers a new backup, or waits for the checks of a restored copy. */
const AFTER_TASK_MS = 15 * MINUTE_MS;
/** A quiet story has a run only every few minutes. */
const SLACK_MS = 7 * MINUTE_MS;
const INSTRUCTION = /(?:^|[;.:,] |→ )(?:run `|delete |log in |free \d)/i;

export class Reader {
  readonly faults = new Set<string>();
  /** The owner has stopped or paused the guest. */
  isExcused = false;
  readonly #timed: TimedHome;
  readonly #owner: Owner;
  readonly #meter: Meter;
  #read = 0;
  /** By guest: when it last served. */
  readonly #upAt = new Map<string, number>();
  #copiedAt = 0;
  /** When no machine with ProxWarden had power, so that no program could have sent anything. */
  #hostlessAt = 0;
  /** By node: since when it has been without power. */
  readonly #offSince = new Map<string, number>();

  constructor(timed: TimedHome, owner: Owner, meter: Meter) {
    [this.#timed, this.#owner, this.#meter] = [timed, owner, meter];
    for (const guest of timed.home.names) this.#upAt.set(guest, timed.now);
    timed.onTick = () => this.#look();
  }

  /** Records the first fault of each kind, with its time. */
  fault(kind: string, detail = ''): void {
    if ([...this.faults].some((known) => known.startsWith(kind))) return;
    const text = detail === '' ? kind : `${kind}: ${detail}`;
    this.faults.add(text);
    this.#timed.stage.note('FAULT', text);
  }

  #look(): void {
    const { now, home, down, isCopying } = this.#timed;
    for (const node of home.nodes)
      if (home.isOn(node)) this.#offSince.delete(node);
      else if (!this.#offSince.has(node)) this.#offSince.set(node, now);
    for (const message of home.inbox.slice(this.#read)) this.#judge(message);
    this.#read = home.inbox.length;
    if (isCopying) this.#copiedAt = now;
    if (home.hosts.length === 0) this.#hostlessAt = now;
    for (const [guest, upAt] of this.#upAt)
      if (!down.includes(guest) || this.isExcused) this.#upAt.set(guest, now);
      else this.#judgeSilence(guest, upAt);
  }

  #judgeSilence(guest: string, upAt: number): void {
    const { now, home, noRunsUntil } = this.#timed;
    const { obeyedAt, suspendedUntil } = this.#owner;
    const last = home.inbox.findLast((message) => message.at >= upAt && concerns(message, guest, home.names));
    if (last !== undefined && asksToAct(last.sent) && last.at >= obeyedAt) return;
    const from = Math.max(upAt, last?.at ?? 0, obeyedAt, suspendedUntil, noRunsUntil, this.#hostlessAt);
    if (now > Math.max(from + HOLD_MS, namedTime(last), this.#copiedAt + AFTER_TASK_MS) + SLACK_MS)
      this.fault('silent', `${guest} is still down after "${last?.title ?? 'no notification'}"`);
  }

  #judge(message: Received): void {
    const { title, sent, at } = message;
    const steps = stepsOf(sent, 'alert');
    const details = sent.replaceAll(/^ *→ .*|^Before a reboot.*/gm, '').replaceAll('Details: ', '');
    const { home } = this.#timed;
    const isAnyOff = [...this.#offSince.values()].some((since) => since < at - MINUTE_MS);
    if (title.startsWith('ProxWarden cannot monitor') && home.nodes.some((node) => home.isOn(node)))
      this.fault(isAnyOff ? 'the title does not name the failed node' : 'a false title', title);
    if (steps.length > 0 && steps.every(isEmptyStep)) this.fault('the step only refers to status', title);
    if (steps.some((step) => /^warning:/i.test(step))) this.fault('the step is a warning', title);
    if (steps.length === 0 && INSTRUCTION.test(details.replaceAll('\n', '; ')))
      this.fault('"Nothing to do" above an instruction', title);
    const isRecovery = ({ line }: { readonly line: string }): boolean =>
      /^(proxwarden failover|pvecm) /.test(line);
    if (commandsOf(sent, steps).length === 0 && commandsOf(sent, [details]).some(isRecovery))
      this.fault('a command stands only in the details', title);
    // The meter follows only `web`.
    if (!home.names.slice(1).some((name) => title.includes(name))) this.#judgeLoss(message);
  }

  /** The real loss lasts from the restored backup until an earlier copy last ran. */
  #judgeLoss({ title, sent, at }: Received): void {
    const [, time, span = ''] =
      /The changes since (?:\S+ )?(\d\d:\d\d) \((.*?)\) are missing/.exec(sent) ?? [];
    if (time === undefined) return;
    const { ranUntil, place } = this.#meter;
    const ends = [...ranUntil].flatMap(([copy, end]) => (copy === `${place.node}/${place.vmid}` ? [] : end));
    const [days = 0, hours = 0, minutes = 0] = ['d', 'h', 'min'].map((unit) =>
      Number(new RegExp(`(\\d+) ${unit}`).exec(span)?.[1] ?? 0),
    );
    const statedMs = days * DAY_MS + hours * HOUR_MS + minutes * MINUTE_MS;
    const backupAt = nextTime(time, at - DAY_MS);
    // Times are rounded to minutes, and a span of a day or more to hours.
    const realMs = Math.max(...ends) - backupAt - (days > 0 ? HOUR_MS : 2 * MINUTE_MS);
    if (statedMs < realMs)
      this.fault(
        'the stated loss is too small',
        `${span} for ${Math.round(realMs / MINUTE_MS)} min in "${title}"`,
      );
  }
}

/** The first `HH:MM` after that moment. */
function nextTime(time: string, after: number): number {
  const at = Date.parse(`${new Date(after).toISOString().slice(0, 10)}T${time}:00Z`);
  return at > after ? at : at + DAY_MS;
}

/** The time until which a notification has asked the owner to wait; 0: it names none. */
function namedTime(message: Received | undefined): number {
  const time = /(?:at|by) about (?:\S+ )?(\d\d:\d\d)/.exec(message?.sent ?? '')?.[1];
  return message === undefined || time === undefined ? 0 : nextTime(time, message.at - MINUTE_MS);
}
