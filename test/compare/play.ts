/** Plays a story: its outages, and then a failure of the guest's node. */

import { MINUTE_MS } from '../../lib/util/units.ts';
import { TimedHome } from './home.ts';
import { Meter } from './meter.ts';
import { Outcome } from './outcome.ts';
import { Owner } from './owner.ts';
import { copyMinutes, type Story } from './story.ts';
import { disturb } from './troubles.ts';

const URGENT = 5;
const QUARTER_MS = 15 * MINUTE_MS;

export class Player {
  readonly timed: TimedHome;
  hasFired = false;
  readonly #story: Story;
  readonly #owner: Owner;
  readonly #meter: Meter;
  #unrecovered = 0;

  constructor(story: Story) {
    this.#story = story;
    this.timed = new TimedHome(story);
    this.#owner = new Owner(this.timed, 30 + 3 * copyMinutes(story.gigabytes));
    this.#meter = new Meter(this.timed);
  }

  /** Throws if the story breaks off. */
  async play(): Promise<Outcome> {
    const { timed } = this;
    const { outages, period } = this.#story;
    try {
      await timed.setUp();
      // Both sides of a comparison must meet the outage at the same time of day, however long `init` has taken.
      const first = (Math.floor(timed.now / QUARTER_MS) + 1) * QUARTER_MS + 20_000;
      for (let n = 0; n < outages; n += 1) {
        await timed.until(first + n * period * MINUTE_MS);
        await this.#outage(n === 0);
      }
      await timed.until(first + outages * period * MINUTE_MS);
      const outcome = Object.entries(await this.#lastFailure());
      return Outcome.parse(Object.fromEntries(outcome.map(([key, value]) => [key, Math.round(value)])));
    } finally {
      timed.killRuns();
      timed.stage.close();
    }
  }

  /** The log without the runs that printed nothing. */
  get timeline(): string {
    return this.timed.stage
      .finish()
      .split('\n')
      .filter((line) => !/^$|\$ +proxwarden check-and-failover|^\S+ +(\w+:)?exit /.test(line))
      .join('\n');
  }

  async #outage(isFirst: boolean): Promise<void> {
    const [{ timed }, owner] = [this, this.#owner];
    const { failure, trouble, intervention, reaction, deadline, gigabytes } = this.#story;
    const [start, source] = [timed.now, this.#meter.place.node];
    owner.forgetAlerts();
    await this.#fail(source);
    const acts: [number, () => Promise<unknown>][] = [];
    if (failure === 'node off') acts.push([reaction, () => owner.followAlert(2)]);
    if (trouble !== null && (isFirst || trouble.isInEachOutage)) {
      disturb(timed, { trouble, source, gigabytes, fire: () => void (this.hasFired = true) });
      const meanwhile = trouble.from + Math.min(reaction, trouble.minutes / 2);
      if (trouble.kind === 'source off') acts.push([meanwhile, () => owner.type('proxwarden failover web')]);
    }
    if (intervention !== null && isFirst) acts.push([intervention.at, () => this.#intervene(intervention)]);
    acts.push([deadline + 4, () => owner.wait(2).then(() => owner.recover())]);
    for (const [minutes, act] of acts.toSorted(([a], [b]) => a - b)) {
      await timed.until(start + minutes * MINUTE_MS);
      if (!timed.isUp) await act();
    }
    if (!timed.isUp) this.#unrecovered += 1;
  }

  async #fail(node: string): Promise<void> {
    const { failure, endsAfter, period } = this.#story;
    if (failure === 'crash') return this.#meter.crash();
    const [begin = '', end = ''] = {
      'down on its node': [`break web on ${node}`, 'fix web'],
      'down on any node': ['break web', 'fix web'],
      'node off': [`kill ${node}`, `revive ${node}`],
    }[failure];
    this.timed.later(failure === 'down on its node' ? period - 10 : endsAfter, end);
    await this.timed.home.step(begin);
    this.#meter.read();
  }

  async #intervene({ does }: NonNullable<Story['intervention']>): Promise<void> {
    if (does === 'the advice') return this.#owner.followAlert(1);
    if (does !== 'a restart') return void (await this.#owner.type(does));
    const { stage } = this.timed;
    const [copy] = stage.lab.running();
    if (copy === undefined) return;
    await stage
      .run(stage.lab.stopByHand(copy.vmid).then(() => stage.lab.startByHand(copy.vmid)))
      .catch((error: unknown) => stage.note('then', `the owner's restart fails: ${String(error)}`));
  }

  async #lastFailure(): Promise<Outcome> {
    const [{ timed }, owner, meter] = [this, this.#owner, this.#meter];
    const { lab, ntfy, log } = timed.stage;
    meter.read();
    const { downMinutes, stoppedMinutes, lostMinutes } = meter;
    const { commands, refusedAfterMinutes } = owner;
    const before = {
      downMinutes,
      stoppedMinutes,
      lostMinutes,
      commands,
      refusedAfterMinutes,
      unrecovered: this.#unrecovered,
      copies: lab.status().containers.length - 1,
      archives: lab.storages.archives.length,
      urgentAlerts: ntfy.received.filter(({ priority }) => priority === URGENT).length,
    };
    owner.forgetAlerts();
    await timed.home.step(`kill ${meter.place.node}`);
    await timed.until(timed.now + 5 * MINUTE_MS);
    await owner.wait(1);
    await owner.recover();
    meter.read();
    const crashes = log.text().match(/is a bug|internal error/gi)?.length ?? 0;
    return {
      ...before,
      violations: lab.violations.length + lab.storages.harmed.length + crashes,
      lastUnrecovered: timed.isUp ? 0 : 1,
      lastCommands: owner.commands - commands,
      lastLostMinutes: timed.isUp ? meter.lostMinutes - lostMinutes : 0,
    };
  }
}
