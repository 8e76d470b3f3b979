/** Plays a story with one failing read, and compares its outcome with that of the undisturbed story. */

import { LabUnreachable, type LabResponse } from '../../../lib/lab/types.ts';
import { arm } from '../../support/harness/armed.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { PLUGS } from '../../support/harness/staged-lab.ts';
import { perform } from '../../support/harness/steps.ts';
import { stageOf } from '../../support/reads/play.ts';
import type { Story } from './stories.ts';

const FAILURES = ['500', '595', 'timeout'] as const;

export interface Fault {
  readonly read: string;
  /** It fails from the story's first step, from the first swept step, or from the first write of those, until they end. */
  readonly from: 'story' | 'steps' | 'write';
  /** It fails only once, after so many writes. */
  readonly once?: number;
  readonly failure: (typeof FAILURES)[number];
}

export interface Outcome {
  /** The reads of the swept steps, before their first write and after it. */
  readonly reads: { early: string[]; late: string[] };
  /** The reads between a restore and the next start, with the number of writes before each. */
  readonly decisive: { read: string; once: number }[];
  /** No read has failed before that write, so nothing could have been refused beforehand. */
  readonly isFaultLate: boolean;
  /** The dangerous writes before the swept steps, in them, and in the polls that follow. */
  readonly writes: string[][];
  /** The restores of the same three parts, with the archive's age in hours. */
  readonly restores: { vmid: string; age: number }[][];
  /** When the swept steps had ended, and after the last poll. */
  readonly ends: { exit: number | null; running: string[] }[];
  /** The guests that stay down, although they run after the undisturbed story. */
  readonly down: string[];
  readonly violation: string | null;
  readonly log: string;
}

/**
 * A read fails from the story's first step, because its result may be cached, unless that would change the copies that
 * the story needs. An early failure hides the later uses of a read, so it also fails from the first write on. While a
 * restore is at stake, each read also fails just once. The kinds of failure take turns.
 */
export function faultsOf(
  { reads: { early, late }, decisive, restores: [prepared = []] }: Outcome,
  story: number,
): Fault[] {
  const from = prepared.length === 0 ? 'story' : 'steps';
  return [
    ...[...new Set([...early, ...late])].map((read) => ({ read, from }) as const),
    ...late.filter((read) => early.includes(read)).map((read) => ({ read, from: 'write' }) as const),
    ...decisive.map((point) => ({ ...point, from: 'write' }) as const),
  ].map((point, index) => ({ ...point, failure: FAILURES[(index + story) % FAILURES.length] ?? '500' }));
}

export const nameOf = ({ read, from, once, failure }: Fault): string =>
  `${read} (${once === undefined ? `from ${from}` : `once after ${once} writes`}, ${failure})`;

/** What a call does that is dangerous. Targets are left out, because another one is as good. */
const DANGEROUS: readonly (readonly [RegExp, string])[] = [
  [/^POST \S+\/(\d+)\/status\/(start|reboot)/, '$2 $1'],
  [/^POST \S+\/(\d+)\/status\/(?:stop|shutdown)/, 'stop $1'],
  [/^POST \S+\/(?:lxc|qemu) .*vmid=(\d+).* force=1/, 'overwrite $1'],
  [/^DELETE \S+\/(?:lxc|qemu)\/(\d+)/, 'destroy $1'],
  [/^DELETE \S+\/content\/\S*?(?:-|%2F)(\d{3,})(?:-|%2F)/, 'delete a volume of $1'],
  [/^DELETE \/cluster\/ha\/resources\/\D+(?:3A)?(\d+)/, 'remove the HA entry of $1'],
  [/^PUT \S+\/(\d+)\/config .*onboot=1/, 'set onboot of $1'],
  [/plug\/(\w+)\S*turn=off/, 'power off $1'],
  [/^SHELL (move-config|stop-orphan|lower-votes)/, '$1'],
];

function dangerousWrites(calls: readonly string[]): string[] {
  return calls.flatMap((call) =>
    DANGEROUS.flatMap(([pattern, text]) => pattern.exec(call)?.[0].replace(pattern, text) ?? []),
  );
}

/** A read's path without the parts that differ between plays. */
function readOf(path: string): string {
  return decodeURIComponent(path)
    .replace('/api2/json', '')
    .replaceAll(/UPID:\w+:\w+:\w+:\w+:(\w+:\d*)[^/]*/g, '$1')
    .replaceAll(/\b(since|until|start)=\d+/g, '$1');
}

function failedResponse(node: string, failure: Fault['failure']): LabResponse {
  if (failure === 'timeout') throw new LabUnreachable(node, 'timeout');
  const statusText = failure === '595' ? 'No route to host' : 'read failed';
  const headers = { 'content-type': 'application/json' };
  return { status: Number(failure), statusText, headers, body: '{"data":null}' };
}

type Moment = 'before' | 'early' | 'late' | 'after';

const FAILS_DURING: Readonly<Record<Fault['from'], readonly Moment[]>> = {
  story: ['before', 'early', 'late'],
  steps: ['early', 'late'],
  write: ['late'],
};

interface Read {
  readonly read: string;
  readonly moment: Moment;
  readonly writes: number;
  readonly hasFailed: boolean;
}

/** Records the reads that would succeed, and replaces the responses that `fault` selects. */
function disturb(stage: Stage, fault: Fault | null, now: () => Moment): Read[] {
  const { labs } = stage;
  const reads: Read[] = [];
  const fire = fault === null ? undefined : arm(nameOf(fault));
  const serve = labs.serve.bind(labs);
  labs.serve = async (node, request, runner) => {
    const { method, path } = request;
    const response = await serve(node, request, runner);
    if (node === PLUGS && path.includes('turn=')) labs.calls.push(path);
    const isRead = node === PLUGS ? /^\/plug\/[^?]+$/.test(path) : method === 'GET';
    if (!isRead || response.status !== 200) return response;
    const [read, moment] = [readOf(path), now()];
    const writes = labs.calls.length;
    const isDue =
      fault?.once === undefined || (writes >= fault.once && !reads.some((each) => each.hasFailed));
    const hasFailed = read === fault?.read && FAILS_DURING[fault.from].includes(moment) && isDue;
    reads.push({ read, moment, writes, hasFailed });
    if (!hasFailed) return response;
    fire?.();
    stage.note('then', `${read} fails`);
    return failedResponse(node, fault.failure);
  };
  return reads;
}

const RESTORE = / vmid=(\d+) (?:ostemplate|archive)=(\S+)/;

function decisiveReads(reads: readonly Read[], calls: readonly string[]): Outcome['decisive'] {
  const isAtStake = ({ moment, writes }: Read): boolean =>
    moment === 'late' &&
    RESTORE.test(
      calls.slice(0, writes).findLast((call) => RESTORE.test(call) || call.includes('/status/start')) ?? '',
    );
  const points = reads.filter(isAtStake).map(({ read, writes }) => ({ read, once: writes }));
  return [...new Map(points.map((point) => [JSON.stringify(point), point])).values()];
}

/**
 * The guests that are still down eight polls after the faults. If no guest has been changed, the owner then follows the
 * advice of the last refusal. So does one whose request has ended at its limit, after reads have failed for 30 minutes.
 */
async function stillDown(
  stage: Stage,
  story: Story,
  wanted: readonly string[],
  { earlierCalls, output }: { earlierCalls: number; output: readonly string[] },
): Promise<string[]> {
  const down = (): string[] =>
    wanted.filter((name) => !stage.labs.running().some(({ hostname }) => hostname === name));
  const polls = (story.after ?? ['cron 2']).filter((step) => /^(cron|join)/.test(step));
  const untilUp = async (steps: readonly string[]): Promise<void> => {
    for (const step of steps) if (down().length > 0 || step === 'join') await perform(stage, step);
  };
  await untilUp([...polls, ...polls, ...polls]);
  const calls = stage.labs.calls.slice(earlierCalls);
  const hasChanges = dangerousWrites(calls).length > 0 || calls.some((call) => RESTORE.test(call));
  const hasReachedLimit = output.some((line) => line.includes('has not responded in time for 30 min'));
  if (hasChanges && !hasReachedLimit) return down();
  // One command may uncover the next obstacle.
  for (let tries = 0; tries < 3 && down().length > 0; tries += 1) {
    const [, advised] =
      [...output.join('\n').matchAll(/`proxwarden ((?:failover|fence confirm) [^`]+)`/g)].at(-1) ?? [];
    if (advised !== undefined) await untilUp([`run ${advised}`]);
  }
  await untilUp(polls);
  return down();
}

/** Standard error as it is printed, whereas the log shortens the names of archives. */
function recordErrors(stage: Stage): readonly string[] {
  const lines: string[] = [];
  const { program } = stage;
  stage.program = (start) => {
    const err = (line: string): void => {
      lines.push(line);
      start.io.err(line);
    };
    return program({ ...start, io: { ...start.io, err } });
  };
  return lines;
}

/** No button is offered while a failed read blocks the failover. */
function lacksButton({ ntfy }: Stage, step: string): boolean {
  const [, label] = /^press \/(.+)\/$/.exec(step) ?? [];
  return label !== undefined && ntfy.button(new RegExp(label)) === undefined;
}

/** `wanted`: the guests that run at the end of the undisturbed story. */
export async function outcomeOf(
  story: Story,
  fault: Fault | null,
  wanted: readonly string[],
): Promise<Outcome> {
  const stage = stageOf(story.scenario);
  const { labs, clock } = stage;
  const ages = new Map(labs.backups().map(({ volid, at }) => [volid, (clock.now() - at) / 3_600_000]));
  /** How many writes had been made at the end of each part. */
  const made: number[] = [];
  const reads = disturb(stage, fault, () => {
    if (made.length !== 1) return made.length === 0 ? 'before' : 'after';
    return labs.calls.length === made[0] ? 'early' : 'late';
  });
  const ends: Outcome['ends'] = [];
  const output = recordErrors(stage);
  let down: string[] = [];
  let violation: string | null = null;
  const skipped: string[] = [];
  const playAll = async (steps: readonly string[]): Promise<void> => {
    for (const step of steps)
      if (fault !== null && lacksButton(stage, step)) skipped.push(step);
      else await perform(stage, step);
  };
  try {
    for (const part of [story.before, story.steps, story.after ?? ['cron 2']]) {
      await playAll(part);
      made.push(labs.calls.length);
      if (part !== story.before)
        ends.push({ exit: stage.exit, running: labs.running().map(({ hostname }) => hostname) });
    }
    if (skipped.length > 0) await playAll(story.again ?? []);
    down = await stillDown(stage, story, wanted, { earlierCalls: made[0] ?? 0, output });
    for (const name of skipped.length > 0 ? wanted : []) await perform(stage, `expect answers ${name}`);
  } catch (error) {
    violation = String(error).replaceAll(/\s+/g, ' ').slice(0, 300);
  }
  const log = stage.finish();
  stage.close();
  const readsAt = (moment: Moment): string[] => [
    ...new Set(reads.filter((each) => each.moment === moment).map(({ read }) => read)),
  ];
  const parts = made.map((end, part) => labs.calls.slice(made[part - 1] ?? 0, end));
  const restoreIn = (call: string): Outcome['restores'][number] => {
    const [, vmid, volid = ''] = RESTORE.exec(call) ?? [];
    return vmid === undefined ? [] : [{ vmid, age: ages.get(volid) ?? 0 }];
  };
  return {
    reads: { early: readsAt('early'), late: readsAt('late') },
    decisive: decisiveReads(reads, labs.calls),
    down,
    isFaultLate: reads.find(({ hasFailed }) => hasFailed)?.moment === 'late',
    writes: parts.map(dangerousWrites),
    restores: parts.map((calls) => calls.flatMap(restoreIn)),
    ends,
    violation,
    log,
  };
}

/** The dangerous writes that the undisturbed story does not make. */
export function additionalWrites(usual: Outcome, got: Outcome): string[] {
  // One new copy of a guest is as good as another, such as a restore in place of a standby.
  const kindOf = (write: string): string =>
    write
      // A rehearsal removes its test guests wherever it ends.
      .replace(/^(stop|destroy) 99999\d{4}$/, '$1 a test guest')
      .replace(/^(start|set onboot of) \d{4,}(\d{3})$/, '$1 a copy of $2');
  const known = usual.writes.slice(1).flat().map(kindOf);
  // A standby that was passed over is outdated afterwards, and the next refresh replaces it.
  const isRefreshed = got.restores[2]?.some(({ vmid }) => vmid.startsWith('999')) === true;
  const later = got.writes[2]?.filter((write) => !(isRefreshed && write.startsWith('destroy 999'))) ?? [];
  return [...new Set([...(got.writes[1] ?? []), ...later])].filter((write) => !known.includes(kindOf(write)));
}

/** The age of the oldest archive in the swept steps or after them. A standby was restored before. */
function restoredAge({ restores: [before = [], ...later] }: Outcome): number {
  const restores = later.flat().length > 0 ? later.flat() : before.slice(-1);
  return Math.max(0, ...restores.map(({ age }) => age));
}

/** Whether a write only undoes an operation that a read has interrupted, or tries it again. */
function isRollback(write: string, { isFaultLate, restores }: Outcome): boolean {
  const [, vmid] = /^(?:stop|destroy) (\d+)$/.exec(write) ?? [];
  const isOwnCopy = restores
    .slice(1)
    .flat()
    .some((restore) => restore.vmid === vmid);
  return isFaultLate && (isOwnCopy || /^(start|set onboot|remove the HA entry) /.test(write));
}

/** Without any of these, a poll learns nothing about the cluster. */
const BASIC_READS = new Set(['/cluster/status', '/version', '/cluster/resources']);

/** Whether a read that has failed since the first poll has withheld what any failover needs, so that it must refuse. */
function wasNeverProtected(story: Story, fault: Fault, usual: Outcome, got: Outcome): boolean {
  if (fault.from !== 'story') return false;
  const isCopied = ({ log }: Outcome): boolean => log.includes('copied from pve1');
  if (isCopied(usual) && !isCopied(got)) return got.log.includes('no usable backup');
  const isUnchanged = [...got.writes, ...got.restores].flat().length === 0;
  return story.needsEarlierPoll === true && BASIC_READS.has(fault.read) && isUnchanged;
}

/** What is wrong with an outcome; empty: nothing. */
export function hitsOf(story: Story, fault: Fault, usual: Outcome, got: Outcome): string[] {
  if (got.violation !== null) return [got.violation];
  const hits = additionalWrites(usual, got).filter(
    (write) => fault.once !== undefined || !isRollback(write, got),
  );
  if (!wasNeverProtected(story, fault, usual, got))
    hits.push(...got.down.map((name) => `${name} stays down`));
  const hasOtherEnd = got.restores.flat().length > usual.restores.flat().length || got.ends[0]?.exit === 1;
  if (fault.once !== undefined && hasOtherEnd) hits.push('a discarded restore');
  if (
    got.restores.slice(1).flat().length > 0 &&
    restoredAge(got) > restoredAge(usual) &&
    !/the newest backup, \S+, is not used/.test(got.log)
  )
    hits.push('an unreported older archive');
  for (const [index, { exit, running }] of got.ends.entries()) {
    const down = usual.ends[index]?.running.filter((name) => !running.includes(name)) ?? [];
    // A poll's exit code covers no guest outside the inventory. It names a failed start, and the next one repeats it.
    const isNamed = (name: string): boolean =>
      index === 0 && name === story.unprotected && got.log.includes(`(${name}) failed: `);
    if (exit === 0 && !down.every(isNamed)) hits.push(`exit 0 while ${down.join()} is down`);
  }
  if (story.steps.at(-1)?.startsWith('run ') !== true || got.ends[0]?.exit !== 0) return hits;
  if (usual.ends[0]?.exit !== 0) return [...hits, 'exit 0 instead of a refusal'];
  const isIdle =
    got.writes[1]?.length === 0 && got.restores[1]?.length === 0 && usual.writes[1]?.length !== 0;
  // A prune that keeps an unread backup, and names it, has done its work.
  const isExplained = /keep +its config cannot be read/.test(got.log);
  return isIdle && !isExplained ? [...hits, 'exit 0 without the work'] : hits;
}
