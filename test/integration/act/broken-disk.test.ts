/**
 * Makes each disk write of a failover fail, once or until the run ends. The failover sends no request that it could not
 * journal and stays open, and the next run completes it with the same result as an undisturbed one.
 */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { executeOperation, takeOverOperation } from '../../../lib/act/failover/execute.ts';
import { LockedError, StateError } from '../../../lib/util/errors.ts';
import { count } from '../../support/contract/count.ts';
import { SOAK } from '../../support/switches.ts';
import { BrokenDisk, CALLS, CODES, type Call, type Fault } from '../state/broken-disk.ts';
import { ActEnvironment } from './environment.ts';

interface Story {
  readonly name: string;
  /** Tests every n-th write of each kind of call; `npm run soak` tests all. */
  readonly step: number;
  readonly open: (t: TestContext) => Promise<ActEnvironment>;
  readonly act: (bench: ActEnvironment) => Promise<unknown>;
  readonly ends: string;
}

const stories: readonly Story[] = [
  {
    name: 'a failover from a failed node',
    step: 1,
    async open(t) {
      const bench = new ActEnvironment(t, { failover: { proof: 'offline-accepted' } });
      await bench.look();
      bench.pve.kill('pve1');
      await bench.fail();
      return bench;
    },
    act: (bench) => bench.act(),
    ends: 'pve2/1000101',
  },
  {
    name: 'a planned move',
    step: 4,
    async open(t) {
      const bench = new ActEnvironment(t);
      await bench.look();
      return bench;
    },
    act: (bench) => bench.act({ mode: 'planned' }),
    ends: 'pve2/1000101',
  },
];

/** Plays the story on a disk with this fault; returns the number of calls of each kind. */
async function play(
  t: TestContext,
  story: Story,
  fault: Fault | null,
): Promise<Readonly<Record<Call, number>>> {
  const bench = await story.open(t);
  const disk = new BrokenDisk(bench.dir);
  try {
    disk.arm(fault);
    const after: string[] = [];
    bench.pve.onWrite = (call) => void (disk.failed !== null && after.push(call));
    const made = disk.made;
    if (fault === null) await story.act(bench);
    else
      await assert.rejects(
        story.act(bench),
        (error) => error instanceof StateError || error instanceof LockedError,
      );
    assert.deepEqual(after, [], 'no request is sent that could not be journaled');
    const counted = { ...made };
    disk.arm(null);
    await nextRun(bench, story);
    assertEnd(bench, story);
    return counted;
  } finally {
    disk.stop();
  }
}

/** Performs the next run, which resumes the journaled operation or decides again. */
async function nextRun(bench: ActEnvironment, story: Story): Promise<void> {
  const { operations, problems } = bench.context.operations.list();
  assert.deepEqual(problems, []);
  const cut = operations.find((op) => op.status === 'running');
  if (cut !== undefined) {
    await bench.run(takeOverOperation(bench.context, cut));
    await bench.run(executeOperation(bench.context, cut));
  } else if (operations.length === 0) await story.act(bench);
}

function assertEnd({ pve, context }: ActEnvironment, story: Story): void {
  assert.deepEqual(pve.violations, []);
  assert.deepEqual(pve.copies(), [story.ends]);
  const [op, ...others] = context.operations.list().operations;
  assert.deepEqual(others, []);
  assert.equal(op?.status, 'done');
  const record = context.state.read().containers['dns'];
  assert.deepEqual([record?.current?.epoch, record?.error], [1, null]);
  const tasks = pve.writes.filter((write) => write.startsWith('vz'));
  assert.equal(new Set(tasks).size, tasks.length, `requested twice: ${tasks.join()}`);
  assert.ok(
    pve.status().backups.every((backup) => !backup.protected),
    'no backup stays protected',
  );
}

function faultsOf(made: Readonly<Record<Call, number>>, step: number): Fault[] {
  const faults = CALLS.flatMap((call) =>
    Array.from({ length: made[call] }, (_, at) =>
      [false, true].map((stays, m): Fault => {
        const codes = CODES[call];
        return { call, n: at + 1, stays, code: codes[(at + m) % codes.length] ?? 'EIO' };
      }),
    ).flat(),
  );
  if (SOAK) return faults;
  // Each write fails once, each time in a different system call, either once or until the end.
  return faults.filter(({ call, n, stays }) => {
    const turn = (n + CALLS.indexOf(call)) % CALLS.length === 0;
    return turn && n % step === 0 && stays === (n % 2 === 0);
  });
}

for (const story of stories)
  test(`${story.name} recovers from a failure of any disk write`, async (t) => {
    const faults = faultsOf(await play(t, story, null), story.step);
    for (const fault of faults) {
      try {
        await play(t, story, fault);
      } catch (error) {
        const why = error instanceof Error ? error.message : String(error);
        throw new Error(`${JSON.stringify(fault)}: ${why}`, { cause: error });
      }
    }
    assert.ok(faults.length >= 8, `${faults.length}`);
    count(
      t,
      `${faults.length} writes of ${story.name} failed: every action was journaled, and the result was the same`,
    );
  });
