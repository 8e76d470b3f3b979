/** Plays a story: its outages, and then a failure of the guest's node, or its failback. */

import { isDrillVmid } from '../../lib/model/copies/drill.ts';
import { MINUTE_MS } from '../../lib/util/units.ts';
import { TimedHome } from './home.ts';
import { leftovers } from './leftovers.ts';
import { Meter } from './meter.ts';
import { Outcome } from './outcome.ts';
import { Owner } from './owner.ts';
import { Reader } from './reader.ts';
import { Recorder } from './recorder.ts';
import { URGENT } from './steps.ts';
import { copyMinutes, type Story } from './story.ts';
import { disturb } from './troubles.ts';

const QUARTER_MS = 15 * MINUTE_MS;

export class Player {
  readonly timed: TimedHome;
  readonly recorder: Recorder;
  hasFired = false;
  readonly #story: Story;
  readonly #owner: Owner;
  readonly #meter: Meter;
  readonly #reader: Reader;
  #unrecovered = 0;

  constructor(story: Story) {
    this.#story = story;
    this.timed = new TimedHome(story);
    this.recorder = new Recorder(this.timed);
    this.#owner = new Owner(this.timed, 30 + 3 * copyMinutes(story.gigabytes));
    this.#meter = new Meter(this.timed);
    this.#reader = new Reader(this.timed, this.#owner, this.#meter);
  }

  /** What is wrong with the story by itself, whatever another release does. */
  get faults(): string[] {
    return [...this.#reader.faults];
  }

  /** Throws if the story breaks off. */
  async play(): Promise<Outcome> {
    const { timed } = this;
    const { outages, period, button } = this.#story;
    try {
      await timed.setUp();
      if (this.#story.setup === 'standby') await this.#owner.type('proxwarden standby refresh web');
      // Both sides of a comparison must meet the outage at the same time of day, however long `init` has taken.
      let first = (Math.floor(timed.now / QUARTER_MS) + 1) * QUARTER_MS + 20_000;
      if (button !== null) {
        await timed.until(first);
        first += 2 * QUARTER_MS;
        await this.#press(button, first);
      }
      for (let n = 0; n < outages; n += 1) {
        await timed.until(first + n * period * MINUTE_MS);
        await this.#withinConsent(() => this.#outage(n === 0));
      }
      await timed.until(first + outages * period * MINUTE_MS);
      const outcome = Object.entries(await this.#ending());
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

  /** Invariant 14: the guest stays as the button has left it. The owner undoes that shortly before the first outage. */
  async #press(button: NonNullable<Story['button']>, outageAt: number): Promise<void> {
    const [{ timed }, reader] = [this, this.#reader];
    const { home, stage } = timed;
    const { lab } = stage;
    if (button === 'an ignored Shutdown') {
      await timed.until(outageAt - 14 * MINUTE_MS);
      await home.step('web ignores shutdowns', 'the owner presses Shutdown on 101');
      // Nothing changes in the cluster, but only a run can see that the guest keeps serving.
      timed.typedAt = timed.now;
      await timed.until(outageAt - MINUTE_MS);
      return lab.setShutdown('web', { takesMs: (this.#story.stopSeconds || 3) * 1000 });
    }
    const calls = stage.labs.calls.length;
    reader.isExcused = true;
    await home.step(`the owner presses ${button} on 101`);
    await timed.until(outageAt - 5 * MINUTE_MS);
    const act = stage.labs.calls
      .slice(calls)
      .find((call) => /^POST \S*(status\/(start|stop|resume|reboot)|vzdump)/.test(call));
    if (act !== undefined) reader.fault(`acts against the owner's ${button}`, act);
    else if (button === 'Pause') await home.step('the owner presses Resume on 101');
    else await stage.run(lab.startByHand(101));
    reader.isExcused = false;
  }

  /** With only `autoRestart`, no other copy is restored or started before the owner asks for a failover. */
  async #withinConsent(outage: () => Promise<void>): Promise<void> {
    const { calls } = this.timed.stage.labs;
    const [from, own] = [calls.length, this.timed.running?.vmid];
    await outage();
    if (this.#story.consent === 'auto') return;
    const askedAt = this.#owner.failoversAt.find((count) => count >= from);
    const move = calls.slice(from, askedAt).find((call) => {
      const restored = /^POST \S+\/(?:lxc|qemu) .*vmid=(\d+)/.exec(call)?.[1];
      const started = /^POST \S+\/(\d+)\/status\/start/.exec(call)?.[1];
      return restored === undefined ? Number(started ?? own) !== own : !isDrillVmid(Number(restored));
    });
    if (move !== undefined && own !== undefined) this.#reader.fault('moves without consent', move);
  }

  async #outage(isFirst: boolean): Promise<void> {
    const [{ timed }, owner] = [this, this.#owner];
    const { failure, trouble, intervention, reaction, deadline, gigabytes } = this.#story;
    const [start, source] = [timed.now, this.#meter.place.node];
    owner.forgetAlerts();
    timed.onChange('an outage begins');
    await this.#fail(source);
    const acts: [number, () => Promise<unknown>][] = [];
    if (failure === 'node off') acts.push([reaction, () => owner.followAlert(2)]);
    let repair = (): void => undefined;
    if (trouble !== null && (isFirst || trouble.isInEachOutage)) {
      repair = disturb(timed, { trouble, source, gigabytes, fire: () => void (this.hasFired = true) });
      const meanwhile = trouble.from + Math.min(reaction, trouble.minutes / 2);
      if (trouble.kind === 'source off') acts.push([meanwhile, () => owner.type('proxwarden failover web')]);
    }
    if (intervention !== null && isFirst) acts.push([intervention.at, () => this.#intervene(intervention)]);
    acts.push([deadline + 4, () => this.#recover(repair)]);
    for (const [minutes, act] of acts.toSorted(([a], [b]) => a - b)) {
      await timed.until(start + minutes * MINUTE_MS);
      if (!timed.areAllUp) await act();
    }
    repair();
    if (failure === 'crash' && trouble === null && intervention === null && owner.commands > 0)
      this.#reader.fault('a crash needs the owner');
    if (timed.areAllUp) return;
    this.#unrecovered += 1;
    this.#reader.fault('stays down after an outage');
  }

  /** The owner repairs a lasting trouble only when asked to act, or after the silence that is a fault. */
  async #recover(repair: () => void): Promise<void> {
    const owner = this.#owner;
    if (this.#story.trouble?.needsRepair === true) await owner.wait(30, () => owner.isAsked);
    repair();
    await owner.wait(2);
    await owner.recover();
  }

  async #fail(node: string): Promise<void> {
    const { failure, endsAfter, period } = this.#story;
    if (failure === 'crash') return this.#meter.crash();
    const { timed } = this;
    const minutes = failure === 'down on its node' ? period - 10 : endsAfter;
    if (failure === 'node off') {
      timed.later(minutes, `revive ${node}`);
      await timed.home.step(`kill ${node}`);
    } else {
      timed.stage.later(minutes * MINUTE_MS, async () => timed.fixService());
      timed.breakService(failure === 'down on its node' ? node : undefined);
    }
    this.#meter.read();
  }

  async #intervene({ does }: NonNullable<Story['intervention']>): Promise<void> {
    if (does === 'the advice') return this.#owner.followAlert(1);
    if (does !== 'a restart') return void (await this.#owner.type(does));
    const { stage, running: copy } = this.timed;
    if (copy === undefined) return;
    this.timed.onChange('the owner acts');
    const lab = stage.labs.of(copy.node);
    await stage
      .run(lab.stopByHand(copy.vmid).then(() => lab.startByHand(copy.vmid)))
      .catch((error: unknown) => stage.note('then', `the owner's restart fails: ${String(error)}`));
  }

  async #ending(): Promise<Outcome> {
    const [{ timed }, owner, meter] = [this, this.#owner, this.#meter];
    const { labs, ntfy, log } = timed.stage;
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
      copies: labs.containers().length - this.#story.guests,
      archives: new Set(labs.all.flatMap(({ storages }) => storages.archives)).size,
      urgentAlerts: ntfy.received.filter(({ priority }) => priority === URGENT).length,
    };
    owner.forgetAlerts();
    await (this.#story.ending === 'failback'
      ? this.#failBack()
      : this.#withinConsent(() => this.#lastFailure()));
    if (!timed.areAllUp) this.#reader.fault(`stays down after the last ${this.#story.ending}`);
    meter.read();
    const crashes = log.text().match(/is a bug|internal error/gi)?.length ?? 0;
    return {
      ...before,
      violations: labs.all.flatMap((lab) => [...lab.violations, ...lab.storages.harmed]).length + crashes,
      lastUnrecovered: timed.areAllUp ? 0 : 1,
      lastCommands: owner.commands - commands,
      lastLostMinutes: timed.isUp ? meter.lostMinutes - lostMinutes : 0,
    };
  }

  async #lastFailure(): Promise<void> {
    const [{ timed }, owner] = [this, this.#owner];
    timed.onChange('an outage begins');
    // `web` may have left its neighbors, and a node with several guests is what their stories are for.
    const neighbor = timed.home.names[1];
    const node =
      (neighbor === undefined ? undefined : timed.home.silence.serving(neighbor)) ?? this.#meter.place;
    await timed.home.step(`kill ${node.node}`);
    await timed.until(timed.now + 5 * MINUTE_MS);
    await owner.wait(1);
    await owner.recover();
  }

  async #failBack(): Promise<void> {
    const [{ timed }, owner] = [this, this.#owner];
    const { inbox } = timed.home;
    const read = inbox.length;
    timed.onChange('the failback begins');
    const said = [await owner.insist('proxwarden failback web --original-vmid')];
    await timed.until(timed.now + 10 * MINUTE_MS);
    while (timed.isBusy) await timed.tick();
    said.push(await owner.insist('proxwarden cleanup web --now'));
    await timed.until(timed.now + 10 * MINUTE_MS);
    // An open alert names what only the owner may delete.
    said.push(
      (await owner.type('proxwarden status web')).output,
      ...inbox.slice(read).map(({ sent }) => sent),
    );
    const left = leftovers(timed, said.join('\n'), this.#story.setup === 'standby');
    if (left.length > 0) this.#reader.fault('left behind', left.join(', '));
  }
}
