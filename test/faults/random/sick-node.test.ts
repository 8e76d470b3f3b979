/**
 * Invariants 27 and 28 in random homes: pve1 stays online, but its guests fail because of it.
 *   SEED=7,8 replays stories, and RUNS=100 plays new ones.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import fc from 'fast-check';
import { DrawnFaults } from '../../support/harness/armed.ts';
import { TASK_ERRORS } from '../../support/harness/task-errors.ts';
import { RUNS, SEED } from '../../support/switches.ts';
import { onNode } from './default-setup/terminal.ts';
import { inSickHome, recoveryCommands, type SickHome } from './sick-node/home.ts';

const SAMPLE = [1, 2, 3, 4, 1_077_002_015];
const MAX_MESSAGES = 10;

const FAULTS = {
  vlan: (home) => home.step('pve1 loses its VLAN'),
  bridge: (home) => home.step('pve1 restarts its bridge'),
  'dead pool': (home) => home.step('pve1 loses its pool'),
  'full pool': (home) =>
    home.step(
      'a pool may run full',
      'fill local-lvm on pve1',
      // The lab itself pauses the VMs.
      ...home.containers.map((name) => `break ${name} on pve1`),
    ),
  async 'no start'({ stage: { lab }, apps }) {
    lab.failTasks(({ node, type, id }) =>
      node === 'pve1' && type.endsWith('start') ? { error: startError(id) } : undefined,
    );
    for (const n of apps.keys()) lab.crash(110 + n, 'pve1');
  },
  async 'hung mount'(home) {
    await home.step('mount of media hangs on pve1', 'mount of nas hangs on pve1');
    // Until its statistics have expired, pve1 is the first choice for a listing.
    for (let n = 0; n < 3; n += 1) await home.type('proxwarden backup list');
    await home.minutes(5);
    for (const name of home.apps) home.breakUntilRestart(name);
  },
  async 'outside corosync'(home) {
    await home.step(home.apps.length % 3 === 1 ? 'pve1 stops corosync' : 'link of pve1 cut');
    for (const name of home.apps) home.breakUntilRestart(name);
  },
} satisfies Record<string, (home: SickHome) => Promise<void>>;

/** Every other guest fails with a word on which ProxWarden branches. */
function startError(vmid: string): string {
  return TASK_ERRORS.start[Number(vmid) % 2 === 0 ? 'plain' : 'timeout'];
}

const stories = fc.record({
  fault: fc.constantFrom(...Object.entries(FAULTS)),
  guests: fc.integer({ min: 1, max: 10 }),
  hasDependency: fc.boolean(),
  nodes: fc.constantFrom(2, 3),
  setup: fc.constantFrom('cron', 'init'),
  isSpareEmpty: fc.constantFrom(false, false, true),
  hasVms: fc.boolean(),
  hasBystander: fc.boolean(),
});

/** While app0 is down, the other guests of pve1 return an error page, wherever they run. */
function shareDependency(home: SickHome): void {
  const { responses } = home.stage.network;
  for (const name of home.apps.slice(1))
    if (home.down.includes('app0')) responses?.set(name, { status: 502 });
    else responses?.delete(name);
}

/** Follows the steps of one alert in their order, until the guests serve or a later alert replaces it. */
async function obey(home: SickHome, text: string): Promise<void> {
  const asked = home.requests.length;
  if (text.includes('`systemctl restart corosync`')) return home.step('link of pve1 mended');
  if (text.includes('local-lvm has free space')) await home.step('drain local-lvm on pve1');
  const inPlace = text.match(/(?<=`)(pct|qm) (start|reboot|resume) \d+(?=`)/g) ?? [];
  for (const command of inPlace) await onNode(home.stage, 'pve1', command);
  if (inPlace.length > 0) await home.minutes(2, () => home.down.length === 0);
  for (const command of recoveryCommands(text).filter((each) => each.startsWith('proxwarden'))) {
    const [guest = ''] = /app\d/.exec(command) ?? [];
    const later = home.requests.slice(asked).flatMap((alert) => recoveryCommands(alert.text));
    if (home.down.length === 0 || later.some((each) => each.includes(guest) || each.includes('--node')))
      return;
    const { code, output } = await home.type(command);
    // A fresh backup of one guest is worth a try, and its failure names the command that accepts the loss.
    const accepting =
      code === 0 ? undefined : recoveryCommands(output).find((each) => each.includes('--backup'));
    assert.equal(
      accepting === undefined ? code : (await home.type(accepting)).code,
      0,
      `${command}: ${output.slice(-600)}`,
    );
  }
}

const seeds =
  SEED?.split(',').map(Number) ??
  (RUNS === undefined ? SAMPLE : Array.from({ length: Number(RUNS) }, () => randomInt(2 ** 31)));
const drawn = new DrawnFaults({ areChosen: seeds === SAMPLE });
const seeded = seeds.flatMap((seed) =>
  fc
    .sample(stories, { seed, numRuns: 1, unbiased: true })
    .map((story) => ({ ...story, label: `SEED=${seed}` })),
);
/** Each fails without its rule: the worker guard, and the recognition of a sick node. */
const fixed = (
  [
    ['hung mount', 1],
    ['no start', 7],
  ] as const
).map(([name, guests]) => ({
  label: 'fixed',
  fault: [name, FAULTS[name]] as const,
  guests,
  setup: 'cron' as const,
  hasDependency: false,
  hasBystander: true,
}));
for (const {
  label,
  fault: [name, begin],
  ...layout
} of [...seeded, ...(seeds === SAMPLE ? fixed : [])])
  test(`${label}: ${name} ${JSON.stringify(layout)}`, (t) =>
    drawn.play(() =>
      inSickHome(layout, async (home) => {
        home.onTick = () => {
          assert.ok(home.stage.lab.storages.hung.freeWorkers('pve1') > 0, 'pve1 has no API worker left');
          if (layout.hasDependency) shareDependency(home);
        };
        await begin(home);
        const asks = (from: number) =>
          home.inbox.slice(from).findLast(({ text }) => recoveryCommands(text).length > 0);
        for (let [round, read] = [0, 0]; ; round += 1) {
          await home.minutes(15, () => home.down.length === 0 || asks(read) !== undefined);
          if (home.down.length === 0) break;
          const alert = asks(read);
          assert.ok(
            alert !== undefined,
            `after 15 minutes, no alert names a command for ${home.down.join()}`,
          );
          assert.ok(
            name !== 'no start' || layout.setup !== 'cron' || layout.hasDependency,
            `guests that can be moved need a command: ${alert.text}`,
          );
          assert.ok(round < 3, 'the advice does not end');
          read = home.inbox.length;
          await obey(home, alert.text);
        }
        await home.minutes(2);
        const titles = home.inbox.map(({ title }) => title);
        t.diagnostic(titles.join(' | '));
        assert.deepEqual([...home.harmed, ...home.faults], []);
        assert.ok(titles.length <= MAX_MESSAGES, titles.join('\n'));
      }),
    ));
if (seeds !== SAMPLE) test('enough drawn faults have fired', (t) => drawn.assertEnoughFired(t));
