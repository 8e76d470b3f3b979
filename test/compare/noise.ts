/** Judges how loud and how contradictory the messages of outages are (invariant 18). Pure. */

import { MINUTE_MS } from '../../lib/util/units.ts';
import { stepsOf } from './steps.ts';
import { concerns, type Change, type Message, type Transcript } from './transcript.ts';

/** The time that an owner needs to read a step, and to begin with it. */
const STEP_GAP_MS = 2 * MINUTE_MS;
/** An outage with more messages is loud. */
const LOUD = 6;
/** These are averages, so they bind only from this number of stories on. */
const GOALS = { stories: 150, messagesPerOutage: 3.3, loudStories: 5 } as const;

/** After one of these, a step may no longer apply. A new attempt of ProxWarden is not among them. */
const WITHDRAWING: ReadonlySet<Change['kind']> = new Set([
  'a node fails',
  'a node returns',
  'a trouble ends',
  'the owner acts',
  'a suspension ends',
]);

export interface Noise {
  /** For each outage: the messages until the next outage, the failback, or the story's end. */
  readonly counts: readonly number[];
  /** The first two different steps within two minutes, for one guest and instance. */
  readonly hastyStep: string | undefined;
  /** The first "Nothing to do" between two steps that withdraws none. */
  readonly falseCalm: string | undefined;
}

export function noiseOf(transcript: Transcript): Noise {
  const { guests, messages, changes } = transcript;
  const bounds = changes.filter(({ kind }) => kind === 'an outage begins' || kind === 'the failback begins');
  // A failback is no outage, and its commands answer at a terminal.
  const end = changes.find(({ kind }) => kind === 'the failback begins')?.at ?? Infinity;
  const threads = guests.map((guest) => ({
    guest,
    about: messages.filter((message) => message.at < end && concerns(message, guest, guests)),
  }));
  return {
    counts: bounds.flatMap(({ at: from, kind }, n) => {
      const to = bounds[n + 1]?.at ?? Infinity;
      return kind === 'an outage begins' ? messages.filter(({ at }) => at >= from && at < to).length : [];
    }),
    hastyStep: threads.flatMap(({ about }) => hastySteps(about, changes))[0],
    falseCalm: threads.flatMap(({ guest, about }) => falseCalms(guest, about, changes))[0],
  };
}

export function faultsOf({ hastyStep, falseCalm }: Noise): string[] {
  return [
    ...(hastyStep === undefined ? [] : [`two different steps within two minutes: ${hastyStep}`]),
    ...(falseCalm === undefined ? [] : [`"Nothing to do" between two steps: ${falseCalm}`]),
  ];
}

export function isLoud({ counts }: Noise): boolean {
  return counts.some((count) => count > LOUD);
}

/** What a message asks for: its commands, or else its words without their figures. Empty: nothing. */
function stepOf({ sent }: Message): string {
  const steps = stepsOf(sent, 'alert').join('\n');
  const commands = new Set(steps.match(/`[^`]+`/g));
  return commands.size > 0 ? [...commands].toSorted().join() : steps.replaceAll(/\b\d+/g, '');
}

function between(changes: readonly Change[], first: Message, second: Message): Change[] {
  return changes.filter(({ at }) => at >= first.at && at <= second.at);
}

function quoted({ at, title }: Message): string {
  return `"${title}" at ${new Date(at).toISOString().slice(11, 19)}`;
}

function hastySteps(messages: readonly Message[], changes: readonly Change[]): string[] {
  const asking = messages.filter((message) => stepOf(message) !== '');
  return asking.flatMap((second, n) => {
    const first = asking.slice(0, n).findLast(({ instance }) => instance === second.instance);
    if (first === undefined || second.at - first.at >= STEP_GAP_MS || stepOf(first) === stepOf(second))
      return [];
    // The node may have failed just before the first message, which then could not know.
    const isNodeNew =
      between(changes, first, second).some(({ kind }) => kind === 'a node fails') ||
      second.off.some((node) => second.title.includes(node) && !first.title.includes(node));
    return isNodeNew ? [] : `${quoted(first)}, ${quoted(second)}`;
  });
}

function falseCalms(guest: string, messages: readonly Message[], changes: readonly Change[]): string[] {
  return messages.flatMap((calm, n) => {
    if (stepOf(calm) !== '' || !calm.sent.includes('Nothing to do')) return [];
    const before = messages.slice(0, n).findLast((message) => stepOf(message) !== '');
    const after = messages.slice(n).find((message) => stepOf(message) !== '');
    if (before === undefined || after === undefined) return [];
    const isAnotherOutage = between(changes, before, after).some(
      ({ kind, subject }) => kind === 'an outage begins' || (kind === 'a guest serves' && subject === guest),
    );
    const wasDown = changes.findLast(
      ({ at, kind, subject }) => at <= before.at && subject === guest && kind.startsWith('a guest '),
    );
    const isWithdrawal = between(changes, before, calm).some(({ kind }) => WITHDRAWING.has(kind));
    return isAnotherOutage || wasDown?.kind !== 'a guest fails' || isWithdrawal ? [] : quoted(calm);
  });
}

export interface Figure {
  readonly name: string;
  readonly value: number;
  readonly goal: number;
  readonly isMissed: boolean;
}

export function figuresOf(stories: readonly Noise[]): Figure[] {
  const counts = stories.flatMap((story) => story.counts);
  const mean = counts.reduce((sum, count) => sum + count, 0) / Math.max(counts.length, 1);
  const having = (has: (story: Noise) => boolean): number => stories.filter(has).length;
  const areEnough = stories.length >= GOALS.stories;
  const figure = (name: string, value: number, goal: number, isBinding = true): Figure => ({
    name,
    value,
    goal,
    isMissed: isBinding && value > goal,
  });
  return [
    figure('messages per outage', mean, GOALS.messagesPerOutage, areEnough),
    figure(
      'stories with two steps within two minutes',
      having(({ hastyStep }) => hastyStep !== undefined),
      0,
    ),
    figure(
      'stories with "Nothing to do" between steps',
      having(({ falseCalm }) => falseCalm !== undefined),
      0,
    ),
    figure(
      'stories with over six messages in an outage',
      having(isLoud),
      Math.floor((GOALS.loudStories * stories.length) / GOALS.stories),
      areEnough,
    ),
  ];
}
