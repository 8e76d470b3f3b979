/**
 * The rows of passing-troubles.test.ts: a layout, a mode, an outage, the step at which a second trouble begins, and
 * that trouble.
 */

import type { Step } from '../../support/harness/steps.ts';
import { TASK_ERRORS, type TaskVerb, type Wording } from '../../support/harness/task-errors.ts';

export const LAYOUTS = [
  'a container',
  'a VM',
  'the default restart',
  'two nodes',
  'all nodes',
  'a password',
  'a backup server',
  'the README',
  'the README with a VM',
] as const;

/** The documented settings that change how a guest moves, one at a time. */
export const MODES = [
  'default',
  'same-vmid',
  'restoreVia: shell',
  'autostart: proxwarden',
  'standby',
] as const;
export type Mode = (typeof MODES)[number];

/** The other modes are played with the two kinds of guest, and two of them are for containers only. */
export function hasMode(layout: Row['layout'], mode: Mode): boolean {
  if (mode === 'default' || layout === 'a container') return true;
  return layout === 'a VM' && mode !== 'same-vmid' && mode !== 'restoreVia: shell';
}

export const OUTAGES = { service: 'break web on pve1', node: 'kill pve1' } as const;

const START = 'POST .nodes.pve2.\\w+.\\d+.status.start';
const CALLS = {
  stop: 'POST .nodes.pve1.\\w+.101.status.shutdown',
  dump: 'POST .nodes.pve1.vzdump',
  restore: 'POST .nodes.pve2.(lxc|qemu) ',
  start: START,
  verify: START,
} as const;

/** The call with which a step begins. From a failed node, a standby takes the place of the restore. */
export function callOf({ mode, outage, step }: Pick<Row, 'mode' | 'outage' | 'step'>): string {
  if (step !== 'restore') return CALLS[step];
  if (mode === 'standby' && outage === 'node') return 'PUT .nodes.pve2.\\w+.999100101.config';
  return mode === 'restoreVia: shell' ? 'pct restore \\d+ @pve2' : CALLS.restore;
}

const TROUBLE_MINUTES = 3;
/** Longer than a repeated attempt may keep its guest stopped. */
const SLOW_MINUTES = 8;

/** The steps that begin and end each trouble. CALL is that of the row's step. */
const TROUBLES = {
  'the NAS is away': ['unmount nas', 'mount nas'],
  'the NAS is full': ['fill nas', 'drain nas'],
  "the target's mount hangs": ['mount of nas hangs on pve2', 'mounts of pve2 respond'],
  "the target's API hangs": ['hang pve2', 'unhang pve2'],
  "the target's cable is out": ['cut pve2', 'mend pve2'],
  'the target loses quorum': ['link of pve2 cut', 'link of pve2 mended'],
  'the target reboots': ['reboot pve2'],
  "our host's cable is out": ['runner cut', 'runner mended'],
  'one request is refused': [
    "1 times /CALL/ answers 500 cfs-lock 'storage-nas' error: got lock request timeout",
  ],
} as const;

interface TaskTrouble {
  readonly wording: Wording;
  readonly node?: string;
  readonly isSlow?: true;
}

/** Each task of the row's step that begins during the trouble fails. */
const TASK_TROUBLES = {
  'the task fails': { wording: 'plain' },
  'the task times out': { wording: 'timeout' },
  'the task meets a lock': { wording: 'lock' },
  'the task fails on the target': { wording: 'plain', node: 'pve2' },
  'the task times out on the target': { wording: 'timeout', node: 'pve2' },
  'the task fails slowly': { wording: 'plain', isSlow: true },
  'the task times out slowly': { wording: 'timeout', isSlow: true },
} as const satisfies Record<string, TaskTrouble>;

export interface Row {
  readonly layout: (typeof LAYOUTS)[number];
  readonly mode: Mode;
  readonly outage: keyof typeof OUTAGES;
  readonly step: keyof typeof CALLS;
  readonly trouble: keyof typeof TROUBLES | keyof typeof TASK_TROUBLES;
}

function isTaskTrouble(trouble: Row['trouble']): trouble is keyof typeof TASK_TROUBLES {
  return trouble in TASK_TROUBLES;
}

function isTaskVerb(step: Row['step']): step is TaskVerb {
  return step in TASK_ERRORS;
}

export function isReadme(layout: Row['layout']): boolean {
  return layout.startsWith('the README');
}

function keysOf<Key extends string>(table: Readonly<Record<Key, unknown>>): Key[] {
  return Object.keys(table).filter((key): key is Key => key in table);
}

function canHappen({ layout, mode, outage, step, trouble }: Row): boolean {
  if (!hasMode(layout, mode)) return false;
  if (step === 'restore' && mode === 'standby' && outage === 'node' && isTaskTrouble(trouble)) return false;
  if (step === 'restore' && mode === 'restoreVia: shell' && trouble === 'one request is refused')
    return false;
  if (outage === 'node' && (step === 'stop' || step === 'dump')) return false;
  // The README has no fence, so its owner confirms a node failure.
  if (isReadme(layout) && outage === 'node') return false;
  if (isTaskTrouble(trouble))
    return 'node' in TASK_TROUBLES[trouble] ? step === 'start' && outage === 'service' : isTaskVerb(step);
  if (trouble === 'one request is refused') return step !== 'verify';
  if (trouble === "the target's mount hangs") return layout !== 'a backup server';
  return trouble !== "our host's cable is out" || layout !== 'all nodes';
}

const ALL_TROUBLES = [...keysOf(TROUBLES), ...keysOf(TASK_TROUBLES)];

export const ROWS: readonly Row[] = LAYOUTS.flatMap((layout) =>
  MODES.flatMap((mode) =>
    keysOf(OUTAGES).flatMap((outage) =>
      keysOf(CALLS).flatMap((step) =>
        ALL_TROUBLES.map((trouble) => ({ layout, mode, outage, step, trouble })),
      ),
    ),
  ),
).filter(canHappen);

/** Rows that have found a fault, and only two with the README's polls, which cost several times as much. */
const CHOSEN: readonly Row[] = [
  {
    layout: 'a container',
    mode: 'same-vmid',
    outage: 'service',
    step: 'verify',
    trouble: "the target's cable is out",
  },
  {
    layout: 'a container',
    mode: 'standby',
    outage: 'node',
    step: 'restore',
    trouble: 'the target loses quorum',
  },
  { layout: 'a VM', mode: 'default', outage: 'service', step: 'verify', trouble: 'the target reboots' },
  {
    layout: 'the README',
    mode: 'default',
    outage: 'service',
    step: 'restore',
    trouble: 'the task times out',
  },
  {
    layout: 'the README with a VM',
    mode: 'default',
    outage: 'service',
    step: 'start',
    trouble: 'the task fails on the target',
  },
];

/** Each trouble once, spread over the layouts, modes and steps. Every other one has the default mode. */
export const SAMPLE: readonly Row[] = ALL_TROUBLES.flatMap((trouble, index) => {
  const mode = index % 2 === 0 ? 'default' : MODES[1 + (((index - 1) / 2) % (MODES.length - 1))];
  const rows = ROWS.filter((row) => row.trouble === trouble && row.mode === mode && !isReadme(row.layout));
  return CHOSEN.find((row) => row.trouble === trouble) ?? rows[(index * 17) % rows.length] ?? [];
});

/**
 * An exception: a target that is silent for minutes, with a copy that may run, is fenced like any failed node. No
 * unattended run powers a node on (invariant 5), and this home has no other target.
 */
export function mayFenceTarget({ step, trouble }: Row): boolean {
  return trouble === "the target's cable is out" && step === 'verify';
}

/**
 * An exception: a backup that ends while two nodes have no quorum cannot remove its lock, and neither can the README's
 * token. The owner must run the advised command.
 */
export function leavesLock({ layout, step, trouble }: Row): boolean {
  return isReadme(layout) && step === 'dump' && trouble === 'the target reboots';
}

export function nameOf({ layout, mode, outage, step, trouble }: Row): string {
  return `${layout}, ${mode}, ${outage}, ${step}: ${trouble}`;
}

/** The total time for which a guest on an online node may be stopped: the trouble, a pause after it, and the moves. */
export function maxStoppedMinutes(row: Row): number {
  const isSlow = isTaskTrouble(row.trouble) && 'isSlow' in TASK_TROUBLES[row.trouble];
  return (isSlow ? SLOW_MINUTES : TROUBLE_MINUTES) + (mayFenceTarget(row) ? 12 : 6);
}

/** The steps that arm the row's trouble. The service needs ten seconds, so five after its start it is being verified. */
export function armingSteps(row: Row): Step[] {
  const { step, trouble } = row;
  if (isTaskTrouble(trouble)) return isTaskVerb(step) ? [failingTasks(step, TASK_TROUBLES[trouble])] : [];
  const [begin, end] = TROUBLES[trouble];
  if (trouble === 'one request is refused') return [begin.replace('CALL', callOf(row))];
  const [when, delay] = [`before /${callOf(row)}/: `, step === 'verify' ? 'in 5s: ' : ''];
  return [when + delay + begin, ...(end === undefined ? [] : [`${when}in ${TROUBLE_MINUTES}m: ${end}`])];
}

/** The trouble begins with the first such task of the move. The start of a restart in place comes before that. */
function failingTasks(verb: TaskVerb, { wording, node, isSlow }: TaskTrouble): Step {
  return ({ lab, clock }) => {
    let since: number | undefined;
    lab.failTasks((task) => {
      if (task.type.slice(2) !== verb || task.node !== (node ?? task.node)) return undefined;
      if (since === undefined && verb === 'start' && task.node === 'pve1') return undefined;
      since ??= clock.now();
      if (clock.now() - since >= TROUBLE_MINUTES * 60_000) return undefined;
      return {
        error: TASK_ERRORS[verb][wording],
        ...(isSlow === true ? { afterMs: SLOW_MINUTES * 60_000 } : {}),
      };
    });
  };
}
