/**
 * Invariant 9: every obstacle has a way out, in every layout. By default a seeded sample is played. `SOAK=1` plays all,
 * and `ONLY=pattern` those whose title matches.
 */

import { describe, test } from 'node:test';
import { fc } from '../../seeded.ts';
import { ONLY, SOAK } from '../../support/switches.ts';
import { TOPOLOGIES } from '../random/default-setup/setups.ts';
import { playObstacle } from './play.ts';
import { OBSTACLES } from './table.ts';

const SAMPLE = 10;

const CELLS = new Map(
  Object.entries(OBSTACLES).flatMap(([gate, rows]) =>
    (typeof rows === 'string' ? [] : rows).flatMap((row) =>
      (row.layouts ?? TOPOLOGIES).map((layout, index): [string, () => Promise<string>] => [
        `${gate} blocks a ${row.blocks}: ${row.title} (${layout})`,
        () => playObstacle(row, layout, row.blocks === 'failback' || index % 2 === 0),
      ]),
    ),
  ),
);

function selected(): string[] {
  const titles = [...CELLS.keys()];
  if (ONLY !== undefined) return titles.filter((title) => new RegExp(ONLY ?? '').test(title));
  return SOAK
    ? titles
    : fc
        .sample(fc.subarray(titles, { minLength: SAMPLE, maxLength: SAMPLE }), { numRuns: 1, unbiased: true })
        .flat();
}

describe('the advice of a refusal recovers the guest', () => {
  for (const title of selected()) test(title, async () => void (await CELLS.get(title)?.()));
});
