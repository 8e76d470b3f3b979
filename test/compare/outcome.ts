/** The outcome of a story, and the rule by which one outcome is clearly worse than another. Pure. */

import * as z from 'zod';
import { Transcript } from './transcript.ts';

/** Less is better. Those without `last` are counted before the last node failure, which ends every story. */
export const Outcome = z.object({
  /** Two copies ran at once, a full pool harmed a guest, or a command crashed. */
  violations: z.number(),
  /** The outages after which the guest stayed down, although the owner followed the advice. */
  unrecovered: z.number(),
  commands: z.number(),
  downMinutes: z.number(),
  lostMinutes: z.number(),
  stoppedMinutes: z.number(),
  refusedAfterMinutes: z.number(),
  /** The guests beside the current copy. */
  copies: z.number(),
  archives: z.number(),
  urgentAlerts: z.number(),
  lastUnrecovered: z.number(),
  lastCommands: z.number(),
  lastLostMinutes: z.number(),
});
export type Outcome = z.infer<typeof Outcome>;
export type Measure = keyof Outcome;

/** A difference counts if it reaches both this amount, and this share of the smaller value. */
const MARGINS: Readonly<Record<Measure, readonly [number, number]>> = {
  violations: [1, 0],
  unrecovered: [1, 0],
  commands: [1, 0],
  downMinutes: [6, 0.2],
  lostMinutes: [10, 0.2],
  stoppedMinutes: [6, 0.3],
  refusedAfterMinutes: [3, 0],
  copies: [1, 0],
  archives: [3, 0],
  urgentAlerts: [2, 0],
  lastUnrecovered: [1, 0],
  lastCommands: [1, 0],
  lastLostMinutes: [60, 0.5],
};

/** What an owner minds most. A gain in one of these outweighs a loss in the others. */
const MAJOR: ReadonlySet<Measure> = new Set([
  'violations',
  'unrecovered',
  'lastUnrecovered',
  'commands',
  'downMinutes',
  'lostMinutes',
]);

export const VERDICTS = ['identical', 'similar', 'better', 'a trade-off', 'worse'] as const;

export interface Judgment {
  readonly verdict: (typeof VERDICTS)[number];
  readonly worse: readonly Measure[];
  readonly better: readonly Measure[];
}

export function judge(before: Outcome, after: Outcome): Judgment {
  const all = Outcome.keyof().options;
  // A guest that stays down needs no further command, and loses nothing more.
  const staysDown = before.lastUnrecovered + after.lastUnrecovered > 0;
  const measures = all.filter((key) => !staysDown || (key !== 'lastCommands' && key !== 'lastLostMinutes'));
  const excess = (more: Outcome, less: Outcome): Measure[] =>
    measures.filter((key) => more[key] - less[key] >= Math.max(MARGINS[key][0], MARGINS[key][1] * less[key]));
  const [worse, better] = [excess(after, before), excess(before, after)];
  const hasMajor = (some: readonly Measure[]): boolean => some.some((key) => MAJOR.has(key));
  if (all.every((key) => before[key] === after[key])) return { verdict: 'identical', worse, better };
  if (worse.length === 0) return { verdict: better.length === 0 ? 'similar' : 'better', worse, better };
  return { verdict: hasMajor(better) && !hasMajor(worse) ? 'a trade-off' : 'worse', worse, better };
}

/** What a worker reports for one seed. `outcome` is an error's text if the story broke off. */
export const Result = z.object({
  seed: z.number(),
  outcome: z.union([Outcome, z.string()]),
  /** What is wrong with the story by itself. */
  faults: z.array(z.string()),
  /** Whether the story's trouble met something. */
  hasFired: z.boolean(),
  transcript: Transcript,
  timeline: z.string(),
});
export type Result = z.infer<typeof Result>;
