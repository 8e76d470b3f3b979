/**
 * Plays the same random stories (test/compare/) on a commit and on the working tree, and exits with 1 if one ends worse,
 * or violates an invariant: its guest stays down, or a notification is missing, false or contradictory. It also exits
 * with 1 if outages cause too many messages.
 *   npm run compare                  against the last release
 *   npm run compare -- OLD [NEW]     against the commit OLD; NEW replaces the working tree
 * RUNS=60 plays fewer stories. SEED=12,20-30 plays those. SEED=12 plays one, and shows both timelines.
 */

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import pLimit from 'p-limit';
import { wrapLines } from '../../lib/tell/formats/wrap.ts';
import { faultsOf, figuresOf, isLoud, noiseOf } from '../../test/compare/noise.ts';
import { judge, VERDICTS, type Measure, type Result } from '../../test/compare/outcome.ts';
import { CACHE, Side } from '../../test/compare/side.ts';
import {
  describeStory,
  FIRST_WITH_RESTARTS,
  FIRST_WITH_THREE_GUESTS,
  storyOf,
} from '../../test/compare/story.ts';
import { PREVIOUS } from '../../test/support/harness/previous-release.ts';
import { RUNS, SEED } from '../../test/support/switches.ts';

const STORIES = 300;
/** For each so many stories, one with three guests is added, and one with `autoRestart`. */
const STORIES_PER_LARGER = 10;
/** Each process needs seconds to optimize the program, but grows with each story. */
const STORIES_PER_PROCESS = 50;

const ALONE = 'judged alone';

const words = process.argv.slice(2);
const refs = words.length === 0 ? [PREVIOUS.commit] : words;
const problems: string[] = [];

function commitOf(ref: string): string {
  const args = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${ref}^{commit}`];
  const { status, stdout } = spawnSync('git', args, { encoding: 'utf8' });
  if (status !== 0) problems.push(`this clone has no commit ${ref}; try \`git fetch --unshallow\``);
  return stdout.trim();
}

function countOf(name: string, value: string): number {
  if (!/^[1-9]\d{0,5}$/.test(value)) problems.push(`${name} must be a positive number, not ${value}`);
  return Number(value);
}

function range(first: number, length: number): number[] {
  return Array.from({ length }, (_, n) => first + n);
}

function seedsOf(list: string): number[] {
  const parts = list.split(',').flatMap((part) => {
    const [first = 0, last = first, ...rest] = part.split('-').map((each) => countOf('SEED', each));
    if (last < first || rest.length > 0) problems.push(`SEED needs a range such as 20-30, not ${part}`);
    return problems.length > 0 ? [] : range(first, last - first + 1);
  });
  return [...new Set(parts)];
}

const [oldCommit = '', newCommit = null] = refs.map(commitOf);
const length = countOf('RUNS', RUNS ?? `${STORIES}`);
const chosen = SEED === undefined ? undefined : seedsOf(SEED);
if (refs.length > 2) problems.push('usage: npm run compare -- [OLD [NEW]]');
if (problems.length > 0) {
  console.error(problems.join('\n'));
  process.exit(2);
}
const seeds = chosen ?? [
  ...range(1, length),
  ...range(FIRST_WITH_THREE_GUESTS, Math.floor(length / STORIES_PER_LARGER)),
  ...range(FIRST_WITH_RESTARTS, Math.floor(length / STORIES_PER_LARGER)),
];
/** The other stories are played and judged on the new side alone. */
const compared = seeds.filter((seed) => storyOf(seed).consent === 'auto');
const isSingle = chosen?.length === 1;

function allFaults({ faults, transcript }: Result): string[] {
  return [...faults, ...faultsOf(noiseOf(transcript))];
}

/** Plays what the caches lack. The second side plays backward, which exposes what one story leaves for the next. */
async function playAll(sides: readonly Side[], beyond: string): Promise<void> {
  const batches = sides.flatMap((side, index) => {
    const missing = (index === 0 ? compared : seeds.toReversed()).filter((seed) => !side.results.has(seed));
    const count = Math.ceil(missing.length / STORIES_PER_PROCESS);
    return Array.from({ length: count }, (_, n) => ({
      side,
      own: missing.filter((_s, i) => i % count === n),
    }));
  });
  let left = batches.flatMap(({ own }) => own).length;
  const onResult = (): void => {
    left -= 1;
    if (process.stderr.isTTY) process.stderr.write(left === 0 ? '\r\x1b[K' : `\r${left} stories left\x1b[K`);
  };
  await pLimit(availableParallelism()).map(batches, ({ side, own }) => side.play(own, beyond, onResult));
}

/** Prints a story if it has become worse, has a fault, or was asked for. Returns its verdict. */
function report(seed: number, old: Result | undefined, next: Result): string {
  const [before, after] = [old?.outcome, next.outcome];
  const print = (verdict: string, ...lines: string[]): string => {
    const replay = isSingle ? [] : [`SEED=${seed} npm run compare -- ${refs.join(' ')}`];
    const faults = allFaults(next).map((fault) => `fault: ${fault}`);
    const details = [describeStory(storyOf(seed)), ...lines, ...faults, ...replay].map((line) => `  ${line}`);
    console.log(`${wrapLines([`seed ${seed}: ${verdict}`, ...details].join('\n'), 80, true)}\n`);
    return verdict;
  };
  if (isSingle) console.log(`=== before\n${old?.timeline ?? 'not played'}\n\n=== after\n${next.timeline}\n`);
  if (typeof before === 'string' || typeof after === 'string')
    return print(
      'broken off',
      ...(typeof before === 'string' ? [`before: ${before}`] : []),
      ...(typeof after === 'string' ? [`after: ${after}`] : []),
    );
  if (before === undefined) {
    if (after.violations > 0) return print('worse', `violations: ${after.violations}`);
    return allFaults(next).length > 0 || isSingle ? print(ALONE) : ALONE;
  }
  const { verdict, worse, better } = judge(before, after);
  if (worse.length + allFaults(next).length === 0 && !isSingle) return verdict;
  const changes = (label: string, keys: readonly Measure[]): string[] =>
    keys.length === 0
      ? []
      : [`${label}: ${keys.map((key) => `${key} ${before[key]} → ${after[key]}`).join(', ')}`];
  return print(verdict, ...changes('worse', worse), ...changes('better', better));
}

/** Prints the figures of both sides. Returns whether the new one meets all goals. */
function reportNoise(old: Side, next: Side): boolean {
  const noise = (side: Side, seed: number) => noiseOf(side.resultOf(seed).transcript);
  const [before = [], after = []] = [old, next].map((side) =>
    figuresOf(compared.map((seed) => noise(side, seed))),
  );
  const cells = (...values: (string | number)[]): string =>
    values
      .map((value) => `${typeof value === 'number' ? Number(value.toFixed(2)) : value}`.padStart(8))
      .join('');
  console.log(`\n${''.padEnd(44)}${cells('before', 'after', 'goal')}`);
  for (const [n, { name, value, goal, isMissed }] of after.entries())
    console.log(
      `${name.padEnd(44)}${cells(before[n]?.value ?? '', value, goal)}${isMissed ? '  missed' : ''}`,
    );
  const loud = seeds.filter((seed) => isLoud(noise(next, seed)));
  if (loud.length > 0) console.log(wrapLines(`over six messages: ${loud.join(', ')}`, 80, true));
  return !after.some(({ isMissed }) => isMissed);
}

mkdirSync(CACHE, { recursive: true });
const work = mkdtempSync(resolve('.build', 'compare-'));
try {
  const beyond = resolve(work, 'beyond');
  writeFileSync(beyond, '');
  const [old, next] = await Promise.all([Side.build(oldCommit, work), Side.build(newCommit, work)]);
  // A single story is played anew, so that it can show a difference between two plays of one program.
  if (isSingle) next.results.clear();
  await playAll([old, next], beyond);
  const verdicts = seeds.map((seed) =>
    report(seed, compared.includes(seed) ? old.resultOf(seed) : undefined, next.resultOf(seed)),
  );
  const counts = [...VERDICTS, ALONE, 'broken off'].map((kind) => [
    verdicts.filter((v) => v === kind).length,
    kind,
  ]);
  const troubled = seeds.filter((seed) => storyOf(seed).trouble !== null);
  const fired = troubled.filter(
    (seed) => old.results.get(seed)?.hasFired === true || next.resultOf(seed).hasFired,
  );
  console.log(counts.flatMap(([count, kind]) => (count === 0 ? [] : `${count} ${kind}`)).join(', '));
  const [faultyBefore = 0, faulty = 0] = [old, next].map(
    (side) =>
      (side === old ? compared : seeds).filter((seed) => allFaults(side.resultOf(seed)).length > 0).length,
  );
  console.log(`${faulty} with a fault, ${faultyBefore} before`);
  console.log(`${fired.length} of ${troubled.length} troubles met a recovery`);
  const isCalm = compared.length === 0 || reportNoise(old, next);
  if (old.isStale || next.isStale) console.log('STALE=1: some results may be from an earlier lab or harness');
  const connections = readFileSync(beyond, 'utf8');
  if (connections !== '') console.error(`stories have tried to reach beyond loopback:\n${connections}`);
  process.exitCode =
    verdicts.includes('worse') ||
    verdicts.includes('broken off') ||
    faulty > 0 ||
    !isCalm ||
    connections !== ''
      ? 1
      : 0;
} finally {
  rmSync(work, { recursive: true, force: true });
}
