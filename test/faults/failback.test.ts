/**
 * Cuts the power of each node at each step of a failback, in the setup that `init` writes and with its service polling.
 * CI plays a sample, SOAK=1 every point, RUNS=5 that many of each setup, and
 * `ONLY='mutual web pve1 5 0'` replays one.
 */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { hasRequestedStart } from '../../lib/model/phase.ts';
import { numbers } from '../numbers.ts';
import { readOperation } from '../support/harness/journals.ts';
import { LOG_LINES, ONLY, RUNS, SEED, SOAK } from '../support/switches.ts';
import { draw } from './draw.ts';
import { Owner } from './random/default-setup/advice.ts';
import { Home } from './random/default-setup/home.ts';
import { GUESTS, NAMES, TOPOLOGIES } from './random/default-setup/setups.ts';
import { atTerminal, onNode } from './random/default-setup/terminal.ts';

/** A point is a topology, a guest, the node that fails, a writing API call, and the milliseconds after that call. */
const SAMPLE = [
  'qdevice web pve2 10 0',
  'manual-pair web pve1 13 1000',
  'two-nodes hass pve1 5 1000',
  'two-nodes hass pve2 6 1000',
  'three-nodes web pve1 8 1000',
  'mutual hass pve1 6 0',
  'qdevice web pve1 13 1000',
  'on-two web pve2 2 0',
];

/** Returns the number of the failback's writing calls. A point without a node is an undisturbed failback. */
async function play(point: string): Promise<number> {
  const [setup, name = '', node, call, ms] = point.split(' ');
  const topology = TOPOLOGIES.find((one) => one === setup);
  assert.ok(topology !== undefined);
  const home = new Home({ topology, alerts: 'email', job: 'all guests', isLarge: false });
  const { stage } = home;
  const hostOn = (at: string): string => (home.hosts.includes('a') ? 'a' : at);
  try {
    await home.init();
    await home.step('kill pve1', 'wait 20s');
    if (topology.includes('two')) await home.step('pvecm expected 1 on pve2', 'wait 10s');
    stage.who = hostOn('pve2');
    await home.step(
      `run failover ${name} --to pve2 --confirm-off pve1 --yes`,
      'expect exit 0',
      'revive pve1',
    );
    await home.minutes(1.5);
    // The autostart block has armed a watchdog, which would reset the last of two nodes.
    if (topology === 'two-nodes') await home.step('wait 11m');
    const owner = new Owner(home);
    owner.forget();
    stage.who = hostOn('pve2');
    if (node !== undefined) await home.step(`at call ${call}: in ${ms}ms: kill ${node}`);
    const failback = atTerminal(stage, `failback ${name}`, [[/\?/, 'yes']], () => home.tick());
    const runner = stage.lastRunner;
    await failback;
    await home.tick();
    if (node !== undefined) await recover(home, owner, name, node);
    const vmid = GUESTS.find((guest) => guest.name === name)?.vmid;
    for (let tries = 0; home.silence.serving(name)?.vmid !== vmid; tries += 1) {
      assert.ok(tries < 3, 'no later failback completes');
      await owner.follow(/^(pct|qm) unlock|^proxwarden ack/);
      await home.minutes(1);
      stage.who = hostOn(home.silence.serving(name)?.node ?? '');
      const { output } = await atTerminal(stage, `failback ${name}`, [[/\?/, 'yes']], () => home.tick());
      const [, unlock, on = ''] = /`(\w+ unlock \d+)` on (\w+)/.exec(output) ?? [];
      if (unlock !== undefined) await onNode(stage, on, unlock);
      const [, cleanup] = /deleted its disks.*`proxwarden (cleanup [^`]+)`/.exec(output) ?? [];
      const [, withoutDisks] = /`proxwarden (failback \w+ --accept-loss disks)`/.exec(output) ?? [];
      if (withoutDisks !== undefined)
        await atTerminal(stage, withoutDisks, [[/\?/, 'yes']], () => home.tick());
      if (cleanup !== undefined) await cleanUp(home, `${cleanup} --yes ${name}`);
    }
    stage.check();
    assert.deepEqual([...home.faults], []);
    return runner?.calls ?? 0;
  } catch (error) {
    const log = stage.finish().split('\n').slice(-LOG_LINES);
    throw new Error([`ONLY='${point}': ${String(error)}`, ...log].join('\n'), { cause: error });
  } finally {
    for (const runner of stage.machines.alive.values()) runner.die();
    stage.close();
  }
}

/** Accepts the losses that the command names. */
async function cleanUp(home: Home, command: string): Promise<void> {
  await home.step(`run ${command}`);
  const [, advised] = /`proxwarden (cleanup [^`]*--accept-loss [^`]+)`/.exec(home.stage.log.recent()) ?? [];
  if (advised !== undefined) await home.step(`run ${advised}`, 'expect exit 0');
}

/** The guests run again while the node is still off, and the guest stays on the same copy when it returns. */
async function recover(home: Home, owner: Owner, name: string, node: string): Promise<void> {
  const { stage, setup, silence } = home;
  const journals = join(
    stage.stateOf(setup.topology === 'mutual' ? 'pve2' : (home.hosts[0] ?? '')),
    'operations',
  );
  const failback = readdirSync(journals)
    .map((file) => readOperation(join(journals, file)))
    .find((op) => op?.kind === 'failover' && op.data.failback === true);
  assert.ok(failback != null);
  // The last of two nodes has no quorum.
  if (node === 'pve1' && !hasRequestedStart(failback) && !setup.topology.includes('two')) {
    await home.minutes(3, () => !home.down.includes(name));
    assert.equal(silence.serving(name)?.node, 'pve2', 'the source does not run again without an operator');
  }
  await owner.recover(NAMES);
  const serving = silence.serving(name)?.vmid;
  await home.step(`revive ${node}`);
  await home.minutes(2);
  assert.equal(silence.serving(name)?.vmid, serving, `the return of ${node} has ended the serving copy`);
}

describe('a node fails during a failback', () => {
  if (ONLY !== undefined || (!SOAK && RUNS === undefined)) {
    for (const point of ONLY?.split(',') ?? SAMPLE) test(point, async () => void (await play(point)));
    return;
  }
  const random = numbers(Number(SEED ?? 1));
  for (const setup of TOPOLOGIES.flatMap((topology) => [`${topology} web`, `${topology} hass`]))
    test(setup, async (t) => {
      const calls = Array.from({ length: await play(setup) }, (_, n) => n + 1);
      const nodes = setup.startsWith('three-nodes') ? ['pve1', 'pve2', 'pve3'] : ['pve1', 'pve2'];
      const all = nodes.flatMap((node) =>
        calls.flatMap((call) => [0, 1000].map((ms) => `${setup} ${node} ${call} ${ms}`)),
      );
      t.diagnostic(`${all.length} points`);
      for (const point of RUNS === undefined ? all : draw(all, Number(RUNS), random))
        await t.test(point, async () => void (await play(point)));
    });
});
