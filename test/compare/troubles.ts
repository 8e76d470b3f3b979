/** Causes a story's trouble. It depends on the time and the cluster, never on the order of ProxWarden's calls. */

import type { Task, TaskFault } from '../../lib/lab/tasks.ts';
import { MINUTE_MS } from '../../lib/util/units.ts';
import { TASK_ERRORS } from '../support/harness/task-errors.ts';
import type { TimedHome } from './home.ts';
import { copyMinutes, type TASK_TROUBLES, type Trouble } from './story.ts';

const TASKS: Readonly<Record<(typeof TASK_TROUBLES)[number], readonly [RegExp, string]>> = {
  stop: [/(shutdown|stop|reboot)$/, TASK_ERRORS.start.timeout],
  backup: [/^vzdump$/, TASK_ERRORS.dump.plain],
  restore: [/restore$/, TASK_ERRORS.restore.timeout],
  start: [/^(vz|qm)start$/, TASK_ERRORS.start.plain],
};

export interface Disturbance {
  readonly trouble: Trouble;
  /** The guest's node when the outage began. */
  readonly source: string;
  readonly gigabytes: number;
  /** Called when a task fails, or another trouble begins while the guest is down. */
  readonly fire: () => void;
}

/** The nodes other than `source`, in the inventory's order. */
export function targetsOf({ home }: TimedHome, source: string): string[] {
  return [...home.nodes.slice(1), 'pve1'].filter((node) => node !== source);
}

/** Returns the owner's repair, which ends a trouble that needs one. */
export function disturb(timed: TimedHome, disturbance: Disturbance): () => void {
  const { trouble, source, fire } = disturbance;
  const { kind, from, minutes } = trouble;
  if (kind === 'stop' || kind === 'backup' || kind === 'restore' || kind === 'start')
    return failTasks(timed, disturbance, TASKS[kind]);
  const [target] = targetsOf(timed, source);
  timed.stage.later(from * MINUTE_MS, async () => {
    if (!timed.isUp) fire();
    timed.onChange('a trouble ends', timed.now + minutes * MINUTE_MS);
    if (kind === 'runs die') {
      timed.stage.note('then', `all runs die, and none starts for ${minutes} min`);
      timed.noRunsUntil = timed.now + minutes * MINUTE_MS;
      return timed.killRuns();
    }
    const [begin = '', end = ''] = {
      'NAS away': ['unmount nas', 'mount nas'],
      'target hangs': [`hang ${target}`, `unhang ${target}`],
      'target off': [`kill ${target}`, `revive ${target}`],
      'source off': [`kill ${source}`, `revive ${source}`],
    }[kind];
    timed.later(minutes, end);
    await timed.home.step(begin);
  });
  return () => undefined;
}

function failTasks(
  timed: TimedHome,
  { trouble, source, gigabytes, fire }: Disturbance,
  [type, error]: readonly [RegExp, string],
): () => void {
  const { kind, from, minutes, isLate, where } = trouble;
  const begin = timed.now + from * MINUTE_MS;
  let end = trouble.needsRepair === true ? Infinity : begin + minutes * MINUTE_MS;
  if (end !== Infinity) timed.onChange('a trouble ends', end);
  const others = targetsOf(timed, source);
  const nodes = { source: [source], next: others.slice(0, 1), others, all: timed.home.nodes }[where];
  const lastsMs = kind === 'backup' || kind === 'restore' ? copyMinutes(gigabytes) * MINUTE_MS : 1_000;
  const faultOf = (task: Task): TaskFault | undefined => {
    if (!type.test(task.type) || !nodes.includes(task.node)) return undefined;
    const afterMs = isLate ? 0.9 * lastsMs : Math.max(begin - timed.now, 1_000);
    const failsAt = timed.now + afterMs;
    return afterMs <= lastsMs && failsAt >= begin && failsAt < end ? { error, afterMs } : undefined;
  };
  for (const lab of timed.stage.labs.all) lab.failTasks(faultOf, fire);
  return () => {
    if (end !== Infinity) return;
    end = timed.now;
    timed.onChange('a trouble ends');
    timed.stage.note('then', `the owner repairs the cause of the failed ${kind}s`);
  };
}
