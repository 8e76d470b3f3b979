/** The story of a seed, as plain data. Times are minutes since an outage began, and none depends on ProxWarden. */

import { fc } from '../seeded.ts';

export const MIB_PER_S = 105;
export const MIB_PER_GB = 954;

/** The README's inventory on a separate host, the same with plugs, and `init` on the nodes. */
const SETUPS = ['cron', 'cron', 'plugs', 'init', 'init', 'init without NAS'] as const;

/** These replace the drawn setup in some stories, each with its number of nodes. */
const RARER_SETUPS = [
  { setup: 'mutual', nodes: 2 },
  { setup: 'init without NAS', nodes: 3 },
  { setup: 'standby', nodes: 2 },
  { setup: 'standby', nodes: 3 },
] as const;

/** The troubles that can meet each failure of the guest `web`. A repeated entry is drawn more often. */
const TROUBLES = {
  crash: ['start', 'start', 'start', 'runs die'],
  'down on its node': [
    'stop',
    'backup',
    'backup',
    'backup',
    'restore',
    'restore',
    'start',
    'start',
    'start',
    'NAS away',
    'target off',
    'target hangs',
    'source off',
    'source off',
    'runs die',
  ],
  'down on any node': ['stop', 'backup', 'restore', 'start', 'NAS away', 'target off', 'source off'],
  'node off': ['restore', 'restore', 'start', 'start', 'NAS away', 'target off', 'target hangs', 'runs die'],
} as const;

export type Failure = keyof typeof TROUBLES;

const FAILURES: readonly Failure[] = [
  'crash',
  'node off',
  'node off',
  'down on any node',
  'down on any node',
  ...Array<Failure>(5).fill('down on its node'),
];

export const TASK_TROUBLES = ['stop', 'backup', 'restore', 'start'] as const;

export interface Trouble {
  readonly kind: (typeof TROUBLES)[Failure][number];
  readonly from: number;
  readonly minutes: number;
  /** A backup or restore fails near its end, instead of at once. */
  readonly isLate: boolean;
  /** The nodes whose tasks fail, relative to the one on which the outage began. */
  readonly where: 'source' | 'next' | 'others' | 'all';
  readonly isInEachOutage: boolean;
  /** It outlasts `minutes`, until the owner repairs its cause. */
  readonly needsRepair?: boolean;
}

/** Of a trouble: in minutes, or until that many attempts would have failed. */
const DURATIONS = [3, 10, 'two attempts', 'three attempts', Infinity] as const;

const INTERVENTIONS = [
  'proxwarden failover web',
  'proxwarden failover web',
  'the advice',
  'the advice',
  'proxwarden ack web',
  'proxwarden maintenance web --for 15m',
  'proxwarden pause --for 15m',
  'a restart',
] as const;

const BUTTONS = ['Shutdown', 'Shutdown', 'Pause', 'an ignored Shutdown'] as const;

/** From this seed on, `web` shares its node with two small guests. The earlier seeds keep their stories. */
export const FIRST_WITH_THREE_GUESTS = 2001;

/** From this seed on, the inventory has `autoRestart` instead of `auto`. Releases up to 0.11.0 reject that key. */
export const FIRST_WITH_RESTARTS = 3001;

export interface Story {
  /** The key under `failover` that the owner has set. */
  readonly consent: 'auto' | 'autoRestart';
  readonly guests: 1 | 3;
  readonly setup: (typeof SETUPS)[number] | (typeof RARER_SETUPS)[number]['setup'];
  readonly nodes: number;
  readonly isVm: boolean;
  readonly gigabytes: number;
  /** How many copies of the guest fit into a node's pool. */
  readonly room: number;
  /** How long the guest takes to shut down. */
  readonly stopSeconds: number;
  /** What the owner presses in Proxmox VE, and undoes, just before the first outage. */
  readonly button: (typeof BUTTONS)[number] | null;
  readonly failure: Failure;
  /** When a service that is down on any node recovers, or a failed node returns. */
  readonly endsAfter: number;
  /** How long the owner takes to respond to a failed node. */
  readonly reaction: number;
  readonly trouble: Trouble | null;
  /** What the owner does during the first outage. */
  readonly intervention: { readonly at: number; readonly does: (typeof INTERVENTIONS)[number] } | null;
  /** From then on, the owner follows the advice until the guest serves. Most troubles have ended. */
  readonly deadline: number;
  readonly outages: number;
  /** From one outage to the next. */
  readonly period: number;
  /** What follows the outages: the guest's node fails, or the owner runs the failback and the cleanup. */
  readonly ending: 'node failure' | 'failback';
}

/** The duration of one backup or restore. */
export function copyMinutes(gigabytes: number): number {
  return (gigabytes * MIB_PER_GB) / MIB_PER_S / 60;
}

const { constantFrom, record } = fc;
const share = fc.nat(100).map((percent) => percent / 100);

const draws = constantFrom(...FAILURES).chain((failure) =>
  record({
    failure: constantFrom(failure),
    setup: constantFrom(...SETUPS),
    nodes: constantFrom(2, 2, 3),
    isVm: constantFrom(false, false, true),
    gigabytes: constantFrom(2, 5, 10, 20, 40, 60, 100),
    room: constantFrom(1, 2, 2, 3, 10),
    endsAfter: constantFrom(8, 20, 45, Infinity),
    reaction: constantFrom(5, 15),
    outages: failure === 'down on any node' ? constantFrom(1, 2, 3, 4) : constantFrom(1, 1, 1, 1, 1, 1, 2, 3),
    spareHours: constantFrom(0, 1),
    hasTrouble: constantFrom(true, true, true, true, false),
    kind: constantFrom<Trouble['kind'][]>(...TROUBLES[failure]),
    lasts: constantFrom(...DURATIONS),
    isLate: fc.boolean(),
    isWide: constantFrom(true, true, false),
    isInEachOutage: fc.boolean(),
    progress: share,
    intervenes: constantFrom(true, true, false, false, false),
    does: constantFrom(...INTERVENTIONS),
    moment: share,
  }),
);

/** These are drawn separately, so that a new dimension leaves the rest of a seed's story as it is. */
const variations = record({
  isRarer: constantFrom(true, false, false),
  rarer: constantFrom(...RARER_SETUPS, RARER_SETUPS[0], RARER_SETUPS[1]),
  needsRepair: constantFrom(true, false, false, false),
  stopSeconds: constantFrom(0, 0, 0, 0, 200, 420),
  presses: constantFrom(true, false, false, false, false),
  button: constantFrom(...BUTTONS),
  failsBack: constantFrom(true, false, false, false, false),
});

type ValueOf<T> = T extends fc.Arbitrary<infer Value> ? Value : never;
type Draw = Omit<ValueOf<typeof draws>, 'setup'> & ValueOf<typeof variations> & Pick<Story, 'setup'>;

function drawn<T>(arbitrary: fc.Arbitrary<T>, seed: number): T {
  const [, , value] = fc.sample(arbitrary, { seed, numRuns: 3, unbiased: true });
  if (value === undefined) throw new Error(`seed ${seed} has no story`);
  return value;
}

export function storyOf(seed: number): Story {
  const [usual, variation] = [drawn(draws, seed), drawn(variations, 1_000_003 * seed)];
  const nodes = usual.setup === 'plugs' ? 3 : usual.setup === 'init without NAS' ? 2 : usual.nodes;
  const draw = { ...usual, ...variation, nodes, ...(variation.isRarer ? variation.rarer : {}) };
  const { setup, isVm, gigabytes, room, failure, reaction, does, stopSeconds } = draw;
  const copy = copyMinutes(gigabytes);
  const deadline = Math.ceil(50 + 4 * copy);
  const period = 60 * (Math.ceil((deadline + 40 + 5 * copy) / 60) + draw.spareHours);
  return {
    consent: seed < FIRST_WITH_RESTARTS ? 'auto' : 'autoRestart',
    guests: seed >= FIRST_WITH_THREE_GUESTS && seed < FIRST_WITH_RESTARTS ? 3 : 1,
    setup,
    isVm,
    gigabytes,
    room,
    failure,
    reaction,
    deadline,
    period,
    stopSeconds,
    nodes: draw.nodes,
    // The web interface cannot pause a container.
    button: !draw.presses ? null : draw.button === 'Pause' && !isVm ? 'Shutdown' : draw.button,
    ending: draw.failsBack ? 'failback' : 'node failure',
    endsAfter: Math.min(draw.endsAfter, deadline),
    trouble: draw.hasTrouble ? troubleOf(draw, deadline) : null,
    intervention: draw.intervenes ? { at: Math.ceil(2 + draw.moment * (14 + 3 * copy)), does } : null,
    outages: Math.min(draw.outages, Math.floor((22 * 60) / period)),
  };
}

/** Aims the trouble at the time at which an undisturbed recovery would reach its step. It may still miss. */
function troubleOf(draw: Draw, deadline: number): Trouble {
  const { failure, isInEachOutage, lasts } = draw;
  const hasNas = draw.setup !== 'init without NAS' && draw.setup !== 'mutual';
  const kind = draw.kind === 'NAS away' && !hasNas ? 'target hangs' : draw.kind;
  const copy = copyMinutes(draw.gigabytes);
  const confirmation = draw.setup === 'plugs' ? 2.7 : draw.reaction;
  const first = failure === 'crash' ? 1.7 : failure === 'node off' ? confirmation : 5.7;
  const restore = failure === 'node off' ? first : first + copy;
  const isLate = draw.isLate && (kind === 'backup' || kind === 'restore');
  const progress = isLate ? 0.9 : draw.progress;
  const steps: Partial<Record<Trouble['kind'], number>> = {
    stop: first,
    backup: first + progress * copy,
    restore: restore + progress * copy,
    start: restore + copy,
  };
  const aim = failure === 'crash' ? first : (steps[kind] ?? first + progress * (restore + copy - first));
  // A repeated attempt follows a pause, and repeats the work up to the step that fails.
  const repeat = 4 + (kind === 'backup' && !isLate ? 0 : aim - first);
  const minutes = typeof lasts === 'number' ? lasts : 2 + repeat * (lasts === 'two attempts' ? 1 : 2.2);
  const from = tenths(aim - (kind in steps ? 0.8 : 0));
  const where = whereOf(kind, draw);
  const needsRepair = draw.needsRepair && kind in steps;
  const lasting = tenths(Math.min(needsRepair ? Infinity : minutes, deadline - from));
  return { kind, from, minutes: lasting, isLate, where, isInEachOutage, needsRepair };
}

function whereOf(kind: Trouble['kind'], { failure, isWide, isLate }: Draw): Trouble['where'] {
  if (kind === 'stop' || kind === 'backup') return 'all';
  if (failure === 'crash') return isWide ? 'all' : 'source';
  if (isWide) return 'others';
  return kind === 'start' && isLate && failure !== 'node off' ? 'all' : 'next';
}

function tenths(minutes: number): number {
  return Math.round(minutes * 10) / 10;
}

export function describeStory(story: Story): string {
  const { setup, nodes, isVm, gigabytes, room, failure, endsAfter, trouble, intervention, outages } = story;
  const lasts = failure === 'node off' || failure === 'down on any node' ? ` for ${endsAfter} min` : '';
  return [
    `${setup}, ${nodes} nodes, a ${isVm ? 'VM' : 'container'} of ${gigabytes} GB, space for ${room}`,
    ...(story.consent === 'auto' ? [] : ['only restarts are automatic']),
    ...(story.guests === 1 ? [] : ['two small containers beside it']),
    ...(story.stopSeconds === 0 ? [] : [`it needs ${story.stopSeconds} s to shut down`]),
    ...(story.button === null ? [] : [`first ${story.button}`]),
    `${outages} × ${failure}${lasts}`,
    ...(trouble === null ? [] : [describeTrouble(trouble, outages)]),
    ...(intervention === null ? [] : [`at ${intervention.at} min: ${intervention.does}`]),
    `last a ${story.ending}`,
  ].join('; ');
}

function describeTrouble(trouble: Trouble, outages: number): string {
  const { kind, from, minutes, isLate, where, isInEachOutage } = trouble;
  const isTask = TASK_TROUBLES.some((task) => task === kind);
  const what = isTask ? `each ${kind} fails${isLate ? ' late' : ''} on ${where}` : kind;
  const lasts = trouble.needsRepair === true ? 'until it is repaired' : `for ${minutes} min`;
  return `${what} from ${from} min ${lasts}${outages > 1 && isInEachOutage ? ', each time' : ''}`;
}
