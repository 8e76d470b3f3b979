/**
 * Fails each read of a story in turn, with HTTP 500, 595 and a timeout. CI plays a sample, and SOAK=1 all points.
 * ONLY=PATTERN selects stories, and ONLY=PATTERN@POINT prints the logs of the points that match.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ONLY, SOAK } from '../../support/switches.ts';
import { additionalWrites, faultsOf, hitsOf, nameOf, outcomeOf, type Fault } from './outcome.ts';
import { STORIES, type Story } from './stories.ts';

const [STORY = '', POINT] = ONLY?.split('@') ?? [];
const SAMPLE_EVERY = 60;

function selected(faults: readonly Fault[], story: number): readonly Fault[] {
  if (POINT !== undefined) return faults.filter((fault) => new RegExp(POINT).test(nameOf(fault)));
  return !SOAK ? faults.filter((_, n) => (n + 7 * story) % SAMPLE_EVERY === 0) : faults;
}

async function hitsIn(story: Story, report: (text: string) => void): Promise<string[]> {
  const index = STORIES.indexOf(story);
  const usual = await outcomeOf(story, null, []);
  assert.equal(usual.violation, null);
  const all = faultsOf(usual, index);
  assert.ok(all.length > 0);
  const faults = selected(all, index);
  const hits: string[] = [];
  let rollbacks = 0;
  for (const fault of faults) {
    const got = await outcomeOf(story, fault, usual.ends.at(-1)?.running ?? []);
    const found = hitsOf(story, fault, usual, got);
    if (POINT !== undefined) report(`${nameOf(fault)}\n${got.log}`);
    if (found.length > 0) hits.push(`${nameOf(fault)}: ${found.join(', ')}`);
    else if (additionalWrites(usual, got).length > 0) rollbacks += 1;
  }
  report(
    `${story.name}: ${faults.length} of ${all.length} points, ${hits.length} hits, ${rollbacks} rollbacks`,
  );
  return hits;
}

describe('a failed read harms nothing in the story', () => {
  for (const story of STORIES.filter(({ name }) => new RegExp(STORY).test(name)))
    test(story.name, async (t) => {
      const hits = await hitsIn(story, (text) => t.diagnostic(text));
      if (hits.length > 0) assert.fail(hits.map((hit) => `${story.name}: ${hit}`).join('\n'));
    });
});
