/**
 * All nodes lose power and boot again. ProxWarden must leave alone each guest that comes up, and recover or name one that
 * does not. CI plays a sample of twenty stories, `SOAK=1` all, and `SEED=3,21` those.
 */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { loadInventory } from '../../../lib/inventory/load.ts';
import type { WorldFile } from '../../support/harness/world.ts';
import { SEED, SOAK } from '../../support/switches.ts';
import { Home, ONE_POLL, SERVICE } from '../random/default-setup/home.ts';
import { isStandalone, TOPOLOGIES, worldFor, type Setup } from '../random/default-setup/setups.ts';
import { faultOf } from './survivor.ts';

const SAMPLE = [6, 13];
const HARM = /^POST \S+\/(\d+)\/status\/(?:shutdown|stop|reboot)|^POST \S+\/(?:lxc|qemu) .*vzdump-\w+-(\d+)/;
const ADVICE = /failover\.auto|proxwarden failover|(pct|qm) (start|reboot)/;

interface Story {
  readonly setup: Setup;
  /** How many more containers pve1 has. */
  readonly apps: number;
  /** Why guests start in turn; `together`: they do not. */
  readonly starts: 'release' | 'orders' | 'together';
  readonly isAutomatic: boolean;
  /** Whether the service of the last container stays down. */
  readonly isBroken: boolean;
  /** The second of the minute at which pve1 boots, and how much later each other node does. */
  readonly second: number;
  readonly lagSeconds: number;
}

/** The periods have no common factors, so that the combinations vary. */
function storyOf(seed: number): Story {
  return {
    setup: { topology: TOPOLOGIES[seed % 7] ?? 'on-two', alerts: 'email', job: 'all guests', isLarge: false },
    apps: 5 + (seed % 4),
    starts: seed % 5 === 0 ? 'together' : seed % 5 < 3 ? 'release' : 'orders',
    isAutomatic: seed % 2 === 1,
    isBroken: seed % 3 === 1,
    second: (seed * 17) % 60,
    lagSeconds: (seed * 7) % 23,
  };
}

function worldOf({ setup, apps, starts }: Story): WorldFile {
  const world = worldFor(setup);
  const [web] = world.containers;
  const [backup] = world.backups;
  assert.ok(web !== undefined && backup !== undefined);
  const more = Array.from({ length: apps }, (_, n) => 111 + n).map((vmid) => ({
    ...web,
    vmid,
    name: `app${vmid}`,
    serves: web.serves.map((service) => ({ ...service, host: `10.0.0.${vmid}`, startSeconds: 20 })),
    config: {
      net0: `name=eth0,bridge=vmbr0,gw=10.0.0.1,hwaddr=BC:24:11:00:01:${vmid - 100},ip=10.0.0.${vmid}/16,type=veth`,
      ...(starts === 'orders' ? { startup: `order=${vmid}` } : {}),
    },
  }));
  return {
    ...world,
    nodes: world.nodes.map((node) => (starts === 'release' ? { ...node, version: '9.1.1' } : node)),
    containers: [...world.containers, ...more],
    backups: [...world.backups, ...more.map(({ vmid }) => ({ ...backup, vmid }))],
  };
}

/** With the shorter grace period, the starts of a node take longer than that. */
function editInventory({ stage }: Home, { isAutomatic, isBroken }: Story): void {
  const folder = join(stage.folder, 'inventory');
  for (const { file } of Object.values(loadInventory(folder).clusters)) {
    const text = readFileSync(file, 'utf8');
    assert.match(text, /^defaults:\n[^]*\bauto: false/m);
    const edited = text
      .replace(/\bauto: false/, `auto: ${isAutomatic}`)
      .replace(/^defaults:\n/m, isAutomatic || isBroken ? '$&  rebootGrace: 3m\n' : '$&');
    writeFileSync(file, edited);
  }
}

async function playStory(home: Home, story: Story): Promise<void> {
  const { stage, inbox } = home;
  const places = (): string[] => stage.labs.running().map(({ node, vmid }) => `${node}/${vmid}`);
  const last = 110 + story.apps;
  const isAboutBroken = (text: string): boolean => story.isBroken && text.includes(String(last));
  home.service = ONE_POLL;
  await home.init();
  editInventory(home, story);
  await home.minutes(2);
  const before = places().filter((place) => !isAboutBroken(place));
  const calls = stage.labs.calls.length;
  await home.step(
    ...home.nodes.map((node) => `kill ${node}`),
    ...(story.isBroken ? [`break app${last}`] : []),
  );
  await home.minutes(3);
  await home.step(
    ...home.nodes.map((node, n) => `in ${1 + story.second + n * story.lagSeconds}s: revive ${node}`),
  );
  await home.minutes(2, () => home.nodes.every((node) => home.isOn(node)));
  home.silence.startRebootGrace();
  const read = inbox.length;
  home.service = SERVICE;
  await home.minutes(12, () => before.every((place) => places().includes(place)));
  await home.minutes(1);
  home.service = ONE_POLL;
  await home.minutes(story.isBroken ? 8 : 3);

  const harmed = stage.labs.calls.slice(calls).flatMap((call) => HARM.exec(call)?.slice(1).join('') ?? []);
  assert.deepEqual(
    harmed.filter((vmid) => !isAboutBroken(vmid)),
    [],
  );
  assert.deepEqual(
    before.filter((place) => !places().includes(place)),
    [],
  );
  const texts = inbox.slice(read).map(({ title, text }) => `${title}\n${text}`);
  assert.deepEqual(
    texts.filter((text) => ADVICE.test(text) && !isAboutBroken(text)),
    [],
  );
  if (story.isBroken)
    assert.ok(texts.slice(-3).some(isAboutBroken), 'the guest that stays down is not named');
  else {
    assert.deepEqual(
      Object.entries(stage.machines.state(home.hosts[0] ?? '').containers).filter(([, { down }]) => down),
      [],
    );
    // The warnings have ended too.
    await home.step('expect page ok');
  }
  assert.deepEqual([...home.faults], []);
}

function titleOf({ setup, apps, starts, isAutomatic, isBroken }: Story): string {
  const layout = `${setup.topology}${isStandalone(setup) ? ' (stand-alone)' : ''}`;
  return `${layout}, ${apps} more containers (${starts}), auto: ${isAutomatic}${isBroken ? ', one stays down' : ''}`;
}

describe('a blackout of all nodes', () => {
  const seeds = SOAK ? Array.from({ length: 20 }, (_, n) => n + 1) : SAMPLE;
  for (const seed of SEED?.split(',').map(Number) ?? seeds)
    test(`SEED=${seed}: ${titleOf(storyOf(seed))}`, async () => {
      const story = storyOf(seed);
      const home = new Home(story.setup, worldOf(story));
      const fault = await faultOf(home, () => playStory(home, story));
      assert.ok(fault === '', fault);
    });
});
