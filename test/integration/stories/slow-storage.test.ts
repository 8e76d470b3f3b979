/**
 * Invariant 27 as a table: a slow or hung share is neither hammered nor banned.
 *   SOAK=1 plays all rows, and ONLY those whose name matches that regular expression.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Unattended } from '../../faults/passing/home.ts';
import { inSickHome, type SickHome } from '../../faults/random/sick-node/home.ts';
import { ONLY, SOAK } from '../../support/switches.ts';

const NODES = ['pve1', 'pve2', 'pve3'];
const BRIEF_MINUTES = 2;
const LONG_MINUTES = 12;
/** It shares no factor with the number of values in any column. */
const SAMPLE_EVERY = 47;

const FAULTS = {
  'a crashed guest': (home) => home.step('crash 110'),
  // The restart does not help, so a move follows.
  'a dead service': (home) => home.step('break app0 on pve1'),
  'a dead node': (home) => home.step('kill pve1'),
} satisfies Record<string, (home: SickHome) => Promise<void>>;

const ROWS = [2, 12, 25, 40, Infinity].flatMap((seconds) =>
  [true, false].flatMap((isBrief) =>
    ['nas', 'media'].flatMap((storage) =>
      [true, false].flatMap((hasStatistics) =>
        (['cron', 'init'] as const).flatMap((setup) =>
          Object.entries(FAULTS).map(([fault, begin]) => ({
            seconds,
            isBrief,
            storage,
            hasStatistics,
            setup,
            fault,
            begin,
          })),
        ),
      ),
    ),
  ),
);
type Row = (typeof ROWS)[number];

function nameOf({ seconds, isBrief, storage, hasStatistics, setup, fault }: Row): string {
  const trouble = `${seconds === Infinity ? 'hangs' : `takes ${seconds} s`} ${isBrief ? 'briefly' : 'for long'}`;
  return `${storage} ${trouble}, ${hasStatistics ? 'with' : 'without'} statistics, ${setup}, ${fault}`;
}

async function setDelay(home: SickHome, storage: string, seconds: number): Promise<void> {
  if (seconds === Infinity) return home.step(...NODES.map((node) => `mount of ${storage} hangs on ${node}`));
  await home.step(
    `${storage === 'nas' ? 'listing' : 'status'} of ${storage} takes ${seconds}s`,
    ...NODES.map((node) => `mounts of ${node} respond`),
  );
}

/** Returns the time until the first start in place; null: there was none. */
async function play(row: Row): Promise<number | null> {
  const { seconds, isBrief, storage, hasStatistics, setup, begin } = row;
  let startMs: number | null = null;
  await inSickHome({ guests: 1, setup, hasPlugs: true }, async (home) => {
    const { clock, lab } = home.stage;
    const isUp = (): boolean => home.down.length === 0;
    if (!hasStatistics) {
      await home.step(...NODES.map((node) => `pvestatd of ${node} crashes`));
      await clock.advance(300_000);
      await home.minutes(1);
    }
    await setDelay(home, storage, seconds);
    if (storage === 'media' && seconds > 0 && seconds < Infinity)
      await home.step(
        '/share is slow/ need not fire: no guest uses this share, so no recovery should read it',
      );
    await begin(home);
    const [since, starts] = [clock.now(), home.calls(/pve1.lxc.110.status.start/)];
    lab.onChange(() => {
      if (home.calls(/pve1.lxc.110.status.start/) > starts) startMs ??= clock.now() - since;
    });
    await home.minutes(isBrief ? BRIEF_MINUTES : LONG_MINUTES, isUp);
    if (!isBrief && (seconds < 30 || storage === 'media')) assert.deepEqual(home.down, []);
    await setDelay(home, storage, 0);
    await home.minutes(5, isUp);
    // Both calls that a node can spare are lost, and nothing shows that they have ended.
    if (!isUp() && !hasStatistics && !isBrief && storage === 'nas' && seconds > 30) {
      assert.match(
        home.inbox.map(({ text }) => text).join(),
        /storage available again, then run `systemctl restart pvestatd`/,
      );
      await home.step(...NODES.map((node) => `pvestatd of ${node} restarts`));
      await home.minutes(5, isUp);
    }
    assert.deepEqual([home.down, home.harmed, lab.storages.harmed], [[], [], []]);
    assert.ok(lab.storages.hung.fewestFreeWorkers > 0, 'a node had no free API worker');
  });
  return startMs;
}

test('a start in place does not wait for the backups of another guest', () =>
  inSickHome({ guests: 1, isSparse: true }, async (home) => {
    await home.step('listing of nas takes 40s', 'break app0 on pve1');
    await home.minutes(9);
    await home.step('crash 101');
    // Three polls must count its failure.
    await home.minutes(2.5);
    assert.deepEqual(home.down, ['app0']);
    await home.step('listing of nas takes 0s');
    await home.recovers(5);
  }));

for (const [timeout, verb] of [
  ['10s', 'said'],
  ['20s', 'not said'],
])
  test(`doctor waits for a read of 15 s as long as api.timeout: ${timeout}`, () =>
    new Unattended('a container', (text) => text.replace('  token:', `  timeout: ${timeout}\n$&`)).play(
      (home) =>
        home.step(
          '99 times /GET .cluster.backup/ waits 15s',
          'run doctor --json',
          `expect ${verb} /reading the backup jobs/`,
        ),
    ));

for (const seconds of [0, 12])
  test(`a backup that ends during an outage is protected, and then nothing is listed: ${seconds} s`, () =>
    new Unattended('a container', (text) => text.replace('auto: true', 'auto: false')).play(async (home) => {
      const { lab, clock } = home.stage;
      lab.storages.backupFaults.set(101, { writing: () => clock.sleep(400_000) });
      await home.step('api POST /nodes/pve1/vzdump vmid=101 storage=nas mode=snapshot', 'wait 30s');
      await home.minutes(1);
      await home.step('break web', `listing of nas takes ${seconds}s`);
      await home.minutes(8);
      assert.match(home.record?.kept?.at(-1)?.volid ?? '', /-12_01_/);
      const listings = home.calls(/GET .*nas.content/);
      await home.minutes(2);
      assert.equal(home.calls(/GET .*nas.content/), listings);
    }));

const usualStarts = new Map<string, number | null>();

for (const [index, row] of ROWS.entries())
  if (ONLY === undefined ? SOAK || index % SAMPLE_EVERY === 0 : new RegExp(ONLY).test(nameOf(row)))
    test(nameOf(row), async () => {
      const startMs = await play(row);
      if (row.fault === 'a dead node') return;
      const usual = { ...row, seconds: 0, isBrief: true, storage: 'nas', hasStatistics: true };
      const usualMs = usualStarts.get(nameOf(usual)) ?? (await play(usual));
      usualStarts.set(nameOf(usual), usualMs);
      assert.ok(
        startMs !== null && usualMs !== null && startMs <= usualMs + 30_000,
        `started after ${startMs} ms instead of ${usualMs}`,
      );
    });
