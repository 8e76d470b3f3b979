/** Plays a story, perhaps with the process killed somewhere in it, and compares its end with the undisturbed one. */

import assert from 'node:assert/strict';
import { utimesSync } from 'node:fs';
import { plain } from '../support/harness/programs.ts';
import { type Stage } from '../support/harness/stage.ts';
import { temps } from './end.ts';
import { assertSameEnd, assertWell, hooksUnderWay, onStage, tellWhole, type Told } from './staged.ts';
import type { Story } from './story.ts';
import type { Point } from './wire.ts';
import { inProcess, type Bundle } from './world.ts';

/** The result when nothing is killed. */
export interface Undisturbed extends Told {
  /** Where a process can be killed, in order. */
  readonly points: readonly Point[];
}

/** Where it is killed. */
interface Cut {
  readonly point: Point;
  /** The number of the point at which the next run is killed, too, if it gets there. */
  readonly again: number | null;
}

export async function tellUndisturbed(story: Story, bundle: Bundle): Promise<Undisturbed> {
  const points: Point[] = [];
  return { ...(await tellWhole(story, inProcess(bundle, null, { points }))), points };
}

export async function tellCut(
  story: Story,
  bundle: Bundle,
  undisturbed: Undisturbed,
  cut: Cut,
): Promise<void> {
  await onStage(story, async (stage, step) => {
    for (const text of story.before) await step(text);
    const earlier = stage.machines.lastOperation(stage.who);
    const points: Point[] = [];
    stage.program = inProcess(bundle, cut.point.number, { points });
    await step(story.cut);
    assert.equal(stage.exit, null, 'the process was not killed');
    assert.deepEqual(points, [cut.point], 'the process was killed at another point');
    const begun = stage.machines.lastOperation(stage.who) !== earlier;
    const again = hooksUnderWay(stage);
    if (cut.again !== null) {
      stage.program = inProcess(bundle, cut.again, { points });
      await step('cron');
      again.push(...hooksUnderWay(stage));
    }
    stage.program = plain;
    await assertSameEnd(stage, step, { story, whole: undisturbed, begun, again });
    await assertNoTemps(stage, step);
    stage.rules.files(stage.folder);
  });
}

/** Asserts that temp files of the killed process are deleted when they are an hour old. */
async function assertNoTemps(stage: Stage, step: (text: string) => Promise<void>): Promise<void> {
  const left = temps(stage);
  if (left.length === 0) return;
  const old = (stage.clock.now() - 2 * 3_600_000) / 1000;
  for (const path of left) utimesSync(path, old, old);
  await step('cron');
  assert.deepEqual(temps(stage), [], 'temp files are left');
}

/**
 * Plays the story with another event before the next run. There is no single correct end state, but no invariant is violated,
 * and once all nodes are online the guest responds or an alert is sent.
 */
export async function tellMeanwhile(
  story: Story,
  bundle: Bundle,
  point: Point,
  meanwhile: readonly string[],
): Promise<void> {
  await onStage(story, async (stage, step) => {
    for (const text of story.before) await step(text);
    stage.program = inProcess(bundle, point.number, { points: [] });
    await step(story.cut);
    assert.equal(stage.exit, null, 'the process was not killed');
    stage.program = plain;
    for (const text of meanwhile) await step(text);
    await assertWell(stage, step);
    // Without the state, ProxWarden cannot know what to roll back.
    if (!meanwhile.includes('wipe state')) stage.rules.harm();
  });
}
