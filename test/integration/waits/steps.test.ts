/**
 * Sends SIGTERM in each step that the undisturbed run has journaled. The command ends within a second, and reports the state
 * of the operation and what resumes it. The next run resumes it and is stopped in the following step, until no step is
 * left. The end state is that of the undisturbed run. Uses the virtual clock.
 *
 * SOAK=1 runs all stories, and also stops each step in a separate story; ONLY=word runs those with that word.
 */

import assert from 'node:assert/strict';
import { setMaxListeners } from 'node:events';
import { describe, test } from 'node:test';
import { main } from '../../../lib/cli/main.ts';
import type { Operation } from '../../../lib/model/operation.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { COMMANDS } from '../../../scripts/commands.ts';
import { assertSameEnd, hooksUnderWay, onStage, tellWhole, type Told } from '../../faults/staged.ts';
import { STORIES } from '../../faults/stories.ts';
import type { Story } from '../../faults/story.ts';
import { count } from '../../support/contract/count.ts';
import { plain, type Program } from '../../support/harness/programs.ts';
import { runners } from '../../support/harness/runner.ts';
import { type Stage } from '../../support/harness/stage.ts';
import { ONLY, SOAK } from '../../support/switches.ts';

const WORD = ONLY;

/** Failovers with both identities, a failback, and manual operations. */
const USUAL = [
  'a failover from a failed node, with a fence and hooks',
  'a failover with the same vmid',
  'a failback to its own vmid, over the original',
  'a manual backup',
  'a manual restore',
];
const CHOSEN = STORIES.filter(({ name }) =>
  WORD === undefined ? SOAK || USUAL.includes(name) : name.includes(WORD),
);
assert.ok(CHOSEN.length > 0, `no story has "${WORD}" in its name`);

/** A step of an undisturbed run. */
interface Moment {
  readonly step: string;
  /** The time from the start of the step to the signal. */
  readonly afterMs: number;
}

interface Stopped {
  said: string;
  /** The time from the signal to the end; null: it was not stopped. */
  tookMs: number | null;
}

/** The first operation that began at `since` or later. */
function operationSince(stage: Stage, since: number): Operation | undefined {
  for (const folder of ['rehearsals', 'operations', 'drills', 'standbys'] as const) {
    const store = openOperations(stage.stateOf(stage.who), { clock: stage.clock, folder });
    const { operations, problems } = store.list();
    assert.deepEqual(problems, []);
    const found = operations.find(({ createdAt }) => createdAt >= since);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Plays the story undisturbed. Returns its result, and its steps, each with the time in its middle. */
async function undisturbed(story: Story) {
  let kind: Operation['kind'] | undefined;
  let since = 0;
  let moments: readonly Moment[] = [];
  const program: Program = (start) => {
    since = start.clock.now();
    return plain(start);
  };
  const whole = await tellWhole(story, program, (stage) => {
    const op = operationSince(stage, since);
    kind = op?.kind;
    moments = (op?.steps ?? []).map(({ name, startedAt, endedAt }) => ({
      step: name,
      afterMs: Math.floor(((endedAt ?? startedAt) - startedAt) / 2),
    }));
  });
  assert.ok(moments.length > 0, 'the operation has no steps');
  return { whole, moments, kind };
}

/** Runs the commands in this process, and stops them some time after the journal says that the step has begun. */
function stoppedIn({ afterMs }: Moment, hasBegun: () => boolean, stopped: Stopped): Program {
  return async ({ argv, cwd, runtime, io, asker, clock, runner }) => {
    const controller = new AbortController();
    setMaxListeners(0, controller.signal);
    let [isDue, at] = [false, Number.NaN];
    const stop = (): void => {
      at = clock.now();
      controller.abort(new Error('stopped by SIGTERM'));
    };
    runner.onWrite = () => {
      if (isDue || !hasBegun()) return;
      isDue = true;
      if (afterMs === 0) stop();
      else void clock.sleep(afterMs).then(stop);
    };
    const hear = (how: 'out' | 'err') => (text: string) => {
      stopped.said += `${text}\n`;
      io[how](text);
    };
    const heard = { ...io, out: hear('out'), err: hear('err') };
    const { signal } = controller;
    const code = await runners.run(runner, () =>
      main(argv, COMMANDS, { runtime, io: heard, signal, cwd, asker }),
    );
    stopped.tookMs = signal.aborted ? clock.now() - at : null;
    return code;
  };
}

/** These first remove their test guests, and describe their own result. */
const CLEANS_UP = new Set(['drill', 'standby', 'rehearsal']);
const CLEANUP_MS = 30_000;

/** Asserts that the output has the state of the operation, and what resumes it if it is still running. */
function assertSaid(said: string, { id, container, kind, status }: Operation): void {
  const [line = '', ...others] = said.split('\n').filter((one) => one.startsWith('proxwarden: '));
  assert.deepEqual(others, []);
  if (CLEANS_UP.has(kind)) {
    assert.match(line, status === 'running' ? /interrupted.* the next / : /interrupted/);
    return;
  }
  // The last step was over before the signal arrived, or the operation is never resumed.
  if (status === 'done' || kind === 'reconcile' || kind === 'cleanup') {
    assert.equal(line, 'proxwarden: interrupted; any operation that had started is recorded in its journal');
    return;
  }
  // Of several starts, one is the error and the others are warnings.
  assert.ok((kind === 'start' ? said : line).includes(`: ${id} (${container}) was interrupted`), said);
  const next = /^ {2}→ .*the next (`proxwarden )?check-and-failover/m;
  if (status === 'running') assert.match(said, next);
  else
    assert.match(
      line,
      /; (none of its tasks is running|the \w+ of (CT|VM) \d+ on \w+ was stopped|.* is now the current copy)$/,
    );
}

/** Plays the story with a stop in each of these steps; each stop comes when the next run has reached its step. */
async function stopIn(story: Story, whole: Told, moments: readonly Moment[]): Promise<void> {
  await onStage(story, async (stage, step) => {
    for (const text of story.before) await step(text);
    let since: number | null = null;
    const again: string[] = [];
    for (const moment of moments) {
      const stopped: Stopped = { said: '', tookMs: null };
      const now = (): Operation | undefined => operationSince(stage, since ?? Number.POSITIVE_INFINITY);
      const hasBegun = (): boolean => {
        const last = now()?.steps.at(-1);
        return last?.name === moment.step && last.status === 'started';
      };
      const program = stoppedIn(moment, hasBegun, stopped);
      stage.program = (start) => {
        since ??= start.clock.now();
        return program(start);
      };
      await step(moment === moments[0] ? story.cut : 'cron');
      const op = now();
      assert.ok(op !== undefined && stopped.tookMs !== null, `the run did not reach ${moment.step}`);
      // A drill that has its result only finishes its cleanup.
      const hasResult = op.kind === 'drill' && op.status === 'done';
      assert.equal(stage.exit, hasResult ? 0 : 1, moment.step);
      // Proxmox VE checks once a second whether a task that it stops has ended.
      const limitMs = CLEANS_UP.has(op.kind) ? CLEANUP_MS : 2_000;
      assert.ok(stopped.tookMs <= limitMs, `${moment.step}: it ended after ${stopped.tookMs} ms`);
      if (!hasResult) assertSaid(stopped.said, op);
      again.push(...hooksUnderWay(stage));
    }
    stage.program = plain;
    await assertSameEnd(stage, step, { story, whole, begun: true, again });
    stage.rules.files(stage.folder);
  });
}

describe('recovers from SIGTERM in each step of', () => {
  let stops = 0;
  for (const story of CHOSEN)
    test(story.name, async (t) => {
      const { whole, moments, kind } = await undisturbed(story);
      const alone = moments.map((moment) => [moment]);
      // The next run ends an interrupted manual operation or reconcile, and does not resume it.
      // In a pair, the open query at the witness cancels the failover, and a later run begins another.
      const isResumed = story.maybe !== true && kind !== 'reconcile' && story.folder !== 'pair-dies';
      // A resumed step may be too short to have a middle.
      const chain = USUAL.includes(story.name) ? moments : moments.map(({ step }) => ({ step, afterMs: 0 }));
      const ways = isResumed ? [chain, ...(SOAK ? alone : [])] : alone;
      for (const way of ways) await stopIn(story, whole, way);
      stops += ways.flat().length;
      t.diagnostic(moments.map((moment) => moment.step).join(', '));
    });
  test('a rehearsal whose virtual machine is being started', async () => {
    const story = STORIES.find(({ folder }) => folder === 'vm-rehearse-own-machine');
    assert.ok(story !== undefined);
    const { whole, moments } = await undisturbed(story);
    const start = moments.find(({ step }) => step === 'start it');
    assert.ok(start !== undefined);
    await stopIn(story, whole, [start]);
  });
  test('summary', (t) => count(t, `${stops} stops by SIGTERM, each in a step of an operation`));
});
