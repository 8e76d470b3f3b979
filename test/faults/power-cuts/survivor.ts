/** pve1 has failed, and pve2 loses power while it takes over. After its boot, the owner runs the advised command once. */

import assert from 'node:assert/strict';
import { runners } from '../../support/harness/runner.ts';
import { LOG_LINES } from '../../support/switches.ts';
import { Home, ONE_POLL } from '../random/default-setup/home.ts';
import { worldFor, type Setup } from '../random/default-setup/setups.ts';
import { atTerminal } from '../random/default-setup/terminal.ts';

/** `write`: of the state or a journal, before its sync. `call`: a request that changes something. */
export interface Point {
  readonly kind: 'write' | 'call';
  readonly number: number;
  readonly afterSeconds: number;
  readonly offHours?: number;
}

const SETUP: Setup = { topology: 'on-two', alerts: 'email', job: 'all guests', isLarge: false };
const REPLIES = [
  [/run alone since/, 'no'],
  [/\?/, 'yes'],
] as const;

/** Restores take 40 s, and web needs 50 s to start, so that writes can be lost in each phase. */
export async function afterFailure(): Promise<Home> {
  const world = worldFor(SETUP);
  const home = new Home(SETUP, {
    ...world,
    throughputMiB: 50,
    containers: world.containers.map((guest) =>
      guest.name === 'web'
        ? {
            ...guest,
            usedMiB: 2000,
            serves: guest.serves.map((service) => ({ ...service, startSeconds: 50 })),
          }
        : guest,
    ),
    vms: world.vms.map((guest) => ({ ...guest, usedMiB: 2000 })),
  });
  home.service = ONE_POLL;
  await home.init();
  await home.minutes(1);
  await home.step('kill pve1');
  await home.minutes(3);
  return home;
}

export function failOver(home: Home, line = 'failover --node pve1'): ReturnType<typeof atTerminal> {
  home.stage.who = 'pve2';
  return atTerminal(home.stage, line, REPLIES, () => home.tick());
}

export function cutPower({ stage }: Home, afterSeconds = 0): undefined {
  if (afterSeconds === 0) runners.exit(() => stage.lab.kill('pve2'));
  else runners.exit(() => stage.later(afterSeconds * 1000, async () => stage.lab.kill('pve2')));
}

/** The volumes on pve2 that no config names. Each guest has one. */
export function orphans({ stage: { lab } }: Home): string[] {
  const vmids = new Set(lab.status().containers.map(({ vmid }) => vmid));
  const disks = lab.storages.disks.filter(({ node }) => node === 'pve2');
  return disks
    .filter((disk) => !vmids.has(disk.vmid) || disks.findLast(({ vmid }) => vmid === disk.vmid) !== disk)
    .map(({ volid }) => volid.replace(/^.*:/, ''));
}

/** Boots pve2, follows its alert, and asserts that this was enough. */
export async function bootAndRecover(home: Home, offHours = 0): Promise<void> {
  const { stage, inbox } = home;
  const { lab } = stage;
  const ran = lab.events.flatMap(({ text }) => /^pve2: \w+ (1\d{6}) .* started by/.exec(text)?.[1] ?? []);
  const restoresOf = (vmid: string): number =>
    lab.events.filter(({ text }) => text.includes(` ${vmid} `) && text.includes('restored from')).length;
  await stage.clock.advance(60_000 + offHours * 3_600_000);
  const read = inbox.length;
  await home.step('revive pve2');
  await home.minutes(4);
  const told = (): string =>
    inbox.slice(read).reduce((all, { title, text }) => `${all}${title}\n${text}\n`, '');
  const [, advised] = /`proxwarden (failover --node [^`]+)`/.exec(told()) ?? [];
  assert.ok(advised !== undefined, 'no alert advises the failover');
  assert.deepEqual(lab.running(), [], 'a guest runs without a new confirmation');

  const { code, output } = await failOver(home, advised);
  assert.equal(code, 0, 'the advised command fails');
  assert.match(output, /Is pve1 powered off\?/);
  await home.minutes(4, () => home.down.length === 0);
  assert.deepEqual(home.down, [], 'guests stay down');
  await home.minutes(1);
  const running = lab.running().map(({ vmid }) => String(vmid));
  for (const vmid of ran) assert.ok(running.includes(vmid) && restoresOf(vmid) === 1, `${vmid} was replaced`);
  assert.doesNotMatch(told(), /FAILED|cancelled|error state/);
  for (const volume of orphans(home))
    assert.ok(`${told()}${output}`.includes(volume), `nothing names ${volume}`);

  await home.step('revive pve1');
  await home.minutes(2);
  stage.rules.check('');
  assert.deepEqual(
    lab.running().map(({ vmid }) => String(vmid)),
    running,
  );
  assert.deepEqual([...home.faults], []);
}

/** Plays a story. Returns its fault with the end of the log; empty: there is none. */
export async function faultOf(home: Home, story: () => Promise<void>): Promise<string> {
  try {
    await story();
    return '';
  } catch (error) {
    const lines = home.stage.finish().split('\n');
    return [String(error), ...lines.slice(-LOG_LINES)].join('\n');
  } finally {
    home.stage.close();
  }
}

export async function playPoint({ kind, number, afterSeconds, offHours }: Point): Promise<string> {
  const home = await afterFailure();
  return faultOf(home, async () => {
    home.stage.doom = {
      [kind === 'write' ? 'writesLeft' : 'callsLeft']: number,
      fate: () => cutPower(home, afterSeconds),
    };
    await failOver(home);
    await home.minutes(1, () => !home.isOn('pve2'));
    assert.ok(!home.isOn('pve2'), 'the failover has not reached the point');
    await bootAndRecover(home, offHours);
  });
}

/** Every point of an undisturbed failover. A task's request is also followed by cuts while it runs. */
export async function allPoints(): Promise<Point[]> {
  const home = await afterFailure();
  const command = failOver(home);
  const runner = home.stage.lastRunner;
  assert.equal((await command).code, 0);
  home.stage.close();
  assert.ok(runner !== null && runner.writes > 0 && runner.calls > 0);
  const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n + 1);
  return [
    ...upTo(runner.writes).map((number): Point => ({ kind: 'write', number, afterSeconds: 0 })),
    ...upTo(runner.calls).flatMap((number) =>
      [0, 20].map((afterSeconds): Point => ({ kind: 'call', number, afterSeconds })),
    ),
  ];
}
