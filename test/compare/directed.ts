/** Stories whose steps a test lists, in the homes of the comparison and with its owner. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseDocument } from 'yaml';
import { MINUTE_MS } from '../../lib/util/units.ts';
import { arm } from '../support/harness/armed.ts';
import { LOG_LINES } from '../support/switches.ts';
import { TimedHome, type Layout } from './home.ts';
import { Meter } from './meter.ts';
import { Owner } from './owner.ts';
import { Reader } from './reader.ts';
import { commandsOf, stepsOf, URGENT } from './steps.ts';
import type { Trouble } from './story.ts';
import { disturb } from './troubles.ts';

export interface Notified {
  readonly title: string;
  readonly text: string;
  readonly isUrgent: boolean;
  /** Those of its steps. */
  readonly commands: readonly string[];
}

export class Play extends TimedHome {
  readonly owner = new Owner(this, 60);
  readonly meter = new Meter(this);
  readonly reader = new Reader(this, this.owner, this.meter);
  readonly #gigabytes: number;

  constructor(layout: Partial<Layout>) {
    super({ setup: 'cron', nodes: 2, isVm: false, gigabytes: 2, room: 10, ...layout });
    this.#gigabytes = layout.gigabytes ?? 2;
  }

  get record() {
    return this.stage.machines.state(this.home.hosts[0] ?? '').containers['web'];
  }

  get copies(): number[] {
    return this.stage.labs.containers().flatMap(({ vmid }) => (vmid === 101 ? [] : vmid));
  }

  trouble(kind: Trouble['kind'], minutes: number, more: Partial<Trouble> = {}): void {
    const where = kind === 'backup' ? 'all' : 'others';
    const trouble = { kind, from: 0, minutes, isLate: false, isInEachOutage: false, where, ...more } as const;
    const fire = arm(`each ${kind} fails`);
    disturb(this, { trouble, source: 'pve1', gigabytes: this.#gigabytes, fire });
  }

  async minutes(count: number, isDone = (): boolean => false): Promise<void> {
    for (const end = this.now + count * MINUTE_MS; this.now < end && !isDone();) await this.tick(end);
  }

  /** Returns a function for the notifications from now on. */
  listen(): () => Notified[] {
    const { received } = this.stage.ntfy;
    const read = received.length;
    return () =>
      received.slice(read).map(({ title, message, priority }) => ({
        title,
        text: message,
        isUrgent: priority === URGENT,
        commands: commandsOf(message, stepsOf(message, 'alert')).map(({ line }) => line),
      }));
  }

  /** Runs a command, and returns its exit code and the commands of its steps. */
  async run(line: string): Promise<{ code: number | null; output: string; commands: string[] }> {
    const { code, output } = await this.owner.type(`proxwarden ${line}`);
    return {
      code,
      output,
      commands: commandsOf(output, stepsOf(output, 'terminal')).map((each) => each.line),
    };
  }

  edit(path: readonly (string | number)[], value: unknown): void {
    const file = join(this.stage.folder, 'inventory', 'home.yaml');
    const inventory = parseDocument(readFileSync(file, 'utf8'));
    inventory.setIn(path, value);
    writeFileSync(file, String(inventory));
  }

  /** The service fails on pve1, the guest is moved automatically, and its copy is backed up. */
  async firstMove(): Promise<void> {
    this.breakService('pve1');
    await this.minutes(90, () => this.isUp && this.running?.vmid !== 101 && !this.isBusy);
    assert.ok(this.isUp, 'the first move has not succeeded');
    await this.minutes(7);
    this.fixService();
  }

  /** The service is down on any node until then, and works for an hour afterward. */
  async passingOutage(minutes: number): Promise<void> {
    await this.home.step('break web');
    await this.minutes(minutes, () => this.record?.error != null && !this.isBusy);
    await this.home.step('fix web');
    await this.minutes(70);
  }
}

export function story(title: string, layout: Partial<Layout>, steps: (play: Play) => Promise<void>): void {
  test(title, async () => {
    const play = new Play(layout);
    try {
      await play.setUp();
      await play.minutes(2);
      await steps(play);
    } catch (error) {
      const log = play.stage.finish().split('\n').slice(-LOG_LINES).join('\n');
      throw new Error(`${String(error)}\n${log}`, { cause: error });
    } finally {
      play.killRuns();
      play.stage.close();
    }
  });
}
