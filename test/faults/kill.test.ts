/**
 * Kills a command with `kill -9` at every step. The commands run in a real process, which is killed at one of its points. The
 * next runs must reach the end state of an undisturbed story, or of one without the command. The points are those
 * that the undisturbed process reaches: around every write, every request and every hook.
 *
 * CI takes every third point of the first story at which something has changed, and a few points of other stories.
 * SOAK=1 takes all, and repeats them with another event before the next run;
 * PART=2/8 takes the second eighth; ONLY=word only the stories with that word.
 */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { groupBy } from '../../lib/util/lists.ts';
import { numbers } from '../numbers.ts';
import { count } from '../support/contract/count.ts';
import { DrawnFaults } from '../support/harness/armed.ts';
import { failuresOf } from '../support/harness/failures.ts';
import { ONLY, PART, SEED, SOAK } from '../support/switches.ts';
import { draw, hasChanged } from './draw.ts';
import { STORIES } from './stories.ts';
import { tellCut, tellMeanwhile, tellUndisturbed } from './tell.ts';
import type { Point } from './wire.ts';
import type { Bundle } from './world.ts';

const [PART_NUMBER = 1, PARTS = 1] = (PART ?? '1/1').split('/').map(Number);
const WORD = ONLY ?? '';
const SAMPLE_SEED = Number(SEED ?? '20261122');

/** How many of the other stories CI plays, and how many points of each. */
const STORIES_DRAWN = 3;
const POINTS_DRAWN = 2;
/** How many more points of the first story are tested, besides those that change something for later runs. */
const FIRST_DRAWN = 4;

/** The stories to play, and how many of their points are taken. */
function chosen(): { index: number; name: string; choose: (points: readonly Point[]) => readonly Point[] }[] {
  const random = numbers(SAMPLE_SEED);
  const named = STORIES.map(({ name }, index) => ({ index, name }));
  const meant = named.filter(({ name }) => name.includes(WORD));
  assert.ok(meant.length > 0, `no story has "${WORD}" in its name`);
  if (SOAK || WORD !== '')
    return meant.map((one) => ({
      ...one,
      choose: (points) => (SOAK ? points : draw(points, POINTS_DRAWN, random)),
    }));
  const [first, ...others] = named;
  assert.ok(first !== undefined);
  return [
    {
      ...first,
      choose: (points) => [
        ...[...groupBy(points.filter(hasChanged), ({ kind }) => kind).values()].flatMap((ofKind) =>
          ofKind.filter((_, index) => index % 3 === 0),
        ),
        ...draw(
          points.filter((point) => !hasChanged(point)),
          FIRST_DRAWN,
          random,
        ),
      ],
    },
    ...draw(others, STORIES_DRAWN, random).map((one) => ({
      ...one,
      choose: (points: readonly Point[]) => draw(points, POINTS_DRAWN, random),
    })),
  ];
}

/** Whether the point is in the part that is played. */
function isMeant(_: unknown, index: number): boolean {
  return index % PARTS === PART_NUMBER - 1;
}

describe('recovers from a kill at any point of', () => {
  let folder = '';
  let bundle: Bundle;
  let tried = 0;
  let moved = 0;
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'proxwarden-kill-'));
    const { makeBundle } = await import('./bundle.ts');
    bundle = await makeBundle(folder);
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const { index, name, choose } of chosen())
    test(name, async (t) => {
      const story = STORIES[index] ?? assert.fail(name);
      const undisturbed = await tellUndisturbed(story, bundle);
      const points = choose(undisturbed.points).filter(isMeant);
      const again = numbers(SAMPLE_SEED + index);
      // Some of the next runs are killed, too.
      const cuts = points.map((point) => ({
        point,
        again: SOAK && again() < 0.125 ? Math.ceil(again() * undisturbed.points.length) : null,
      }));
      const others = SOAK
        ? undisturbed.points
            .filter(hasChanged)
            .flatMap((point) => (story.meanwhile ?? []).map((steps) => ({ point, steps })))
            .filter(isMeant)
        : [];
      // The story's fault must fire in the undisturbed story. A kill may come before it.
      const drawn = new DrawnFaults();
      const failures = [
        ...(await failuresOf(
          cuts,
          (cut) => drawn.play(() => tellCut(story, bundle, undisturbed, cut)),
          (cut) => `killed at ${JSON.stringify(cut)}: `,
        )),
        ...(await failuresOf(
          others,
          ({ point, steps }) => drawn.play(() => tellMeanwhile(story, bundle, point, steps)),
          ({ point, steps }) => `killed at ${JSON.stringify(point)}, then ${steps.join(', ')}: `,
        )),
      ];
      tried += points.length;
      moved += others.length;
      t.diagnostic(`${points.length} of ${undisturbed.points.length} kill points`);
      assert.equal(
        failures.length,
        0,
        `${failures.length} of ${cuts.length + others.length} failed:\n${failures.map((f) => f.split('\n')[0]).join('\n')}\n${failures.join('\n\n').slice(0, 60_000)}`,
      );
      drawn.assertEnoughFired(t);
    });
  test('summary', (t) => {
    count(t, `${tried} points at which a process was killed`);
    if (SOAK) count(t, `${moved} of them repeated with another event before the next run`);
  });
});
