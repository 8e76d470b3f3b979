/** Describes pauses and maintenance for `status`, each run and `maintenance list`. Pure. */

import { pauseText, suspensionEndText } from '../../decide/brakes/suspensions.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Operation } from '../../model/operation.ts';
import { isPastSafeRollback } from '../../model/phase.ts';
import type { Suspension, State } from '../../model/state/state.ts';
import { stepLabel } from '../../model/step-names.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { textOf } from '../../util/advice.ts';
import { formatAgo, formatUntil } from '../../util/units.ts';
import { table } from './tables.ts';

/** A line while everything is paused; otherwise none. */
export function pauseLines({ paused }: Pick<State, 'paused'>, now: number): string[] {
  if (paused === null) return [];
  if (paused.until !== null && paused.until <= now)
    return [`the pause ended ${formatAgo(paused.until, now)}; automatic actions resume with the next run`];
  return [
    `${pauseText(paused, now)}; no automatic action is taken until you run ${textOf(proxwarden('unpause'))}${paused.until === null ? '' : ' or the pause expires'}`,
  ];
}

export interface MaintenanceRow {
  readonly kind: 'container' | 'node';
  /** The guest's name, or `cluster/node`. */
  readonly name: string;
  /** `Proxmox VE` for a node in Proxmox's own maintenance mode, which has no end time. */
  readonly by: string;
  readonly since: number | null;
  readonly until: number | null;
  readonly reason: string;
}

/** Everything in maintenance, including nodes that Proxmox VE itself had in maintenance when they were last seen. */
export function maintenanceRows({ maintenance }: State, observation: Observation | null): MaintenanceRow[] {
  const own = Object.entries(maintenance).map(([name, suspension]): MaintenanceRow => ({
    kind: name.includes('/') ? 'node' : 'container',
    name,
    ...suspension,
  }));
  const theirs = Object.values(observation?.clusters ?? {}).flatMap(({ cluster, nodes }) =>
    nodes
      .filter((node) => node.maintenance === true)
      .map((node): MaintenanceRow => ({
        kind: 'node',
        name: nodeKey({ cluster, node: node.name }),
        by: 'Proxmox VE',
        since: null,
        until: null,
        reason: '',
      })),
  );
  return [...own, ...theirs];
}

export function maintenanceTable(rows: readonly MaintenanceRow[], now: number, width: number): string {
  return table(
    ['IN MAINTENANCE', 'BY', 'SINCE', 'REMAINING', 'REASON'],
    rows.map(({ kind, name, by, since, until, reason }) => [
      kind === 'node' ? `node ${name}` : name,
      by,
      since === null ? '-' : formatAgo(since, now),
      until === null
        ? 'until ended in Proxmox VE'
        : until > now
          ? formatUntil(until, now)
          : 'ends at the next run',
      reason,
    ]),
    width,
  );
}

/** Describes a maintenance: `web is in maintenance for another 2 h (new disk)`. */
export function maintenanceLine(name: string, suspension: Suspension, now: number): string {
  return `${name.includes('/') ? `node ${name}` : name} is in maintenance ${suspensionEndText(suspension, now)}`;
}

export interface RunningOperationInfo {
  readonly operation: string;
  readonly container: string;
  readonly kind: Operation['kind'];
  readonly step: string;
  /** True: the operation runs to completion. False: it stops at its next step, before it has changed anything. */
  readonly goesOn: boolean;
}

/** Lists the running operations, and whether each continues despite a new pause or maintenance. */
export function describeRunningOperations(running: readonly Operation[]): RunningOperationInfo[] {
  return running.map((op) => ({
    operation: op.id,
    container: op.container,
    kind: op.kind,
    step: op.steps.at(-1)?.name ?? 'starting',
    goesOn: isPastSafeRollback(op),
  }));
}

/** `interrupted`: what to show instead, by guest. */
export function runningOperationLine(
  { operation, container, kind, step, goesOn }: RunningOperationInfo,
  interrupted: ReadonlyMap<string, string>,
): string {
  const interruption = interrupted.get(container);
  if (interruption !== undefined) return `${container}: ${interruption}`;
  const what = `${container}: ${kind} ${operation} is in progress (${stepLabel(step)})`;
  return goesOn
    ? `${what} and will finish, because it is past the point of safe rollback`
    : `${what} and will be cancelled at its next step, because nothing has been stopped, powered off or restored yet`;
}
