/** Chooses points if not all of them are tested. */

import type { Point } from './wire.ts';

export function draw<T>(many: readonly T[], count: number, random: () => number): T[] {
  return many
    .map((item) => ({ item, at: random() }))
    .toSorted((a, b) => a.at - b.at)
    .slice(0, count)
    .map(({ item }) => item);
}

/** Whether the point follows a change that later runs read. They read neither events nor the last observation. */
export function hasChanged({ kind, label }: Point): boolean {
  return (
    kind === 'done' ||
    kind === 'hook' ||
    (kind === 'write' && /^(state|(operations|drills|rehearsals|standbys)\/.*)\.json$/.test(label))
  );
}
