/** Lists past operations with their steps and times, from the journals. Pure. */

import { copyName } from '../../decide/copies/names.ts';
import { failoverCost, outageText, plannedDowntimeMs, type FailoverCost } from '../../decide/times/cost.ts';
import { storedKind } from '../../model/cluster/guest-kind.ts';
import { INTERNAL } from '../../model/internal.ts';
import { revisionText, type Revision } from '../../model/inventory/checkout.ts';
import type { Operation, Requester } from '../../model/operation.ts';
import { operationLabel, statusLabel, stepLabel } from '../../model/step-names.ts';
import { formatDuration, formatStamp } from '../../util/units.ts';
import { table } from '../formats/tables.ts';
import { wrapLines } from '../formats/wrap.ts';

export interface HistoryRow extends FailoverCost {
  readonly operation: string;
  readonly kind: Operation['kind'];
  /** The kind as it is displayed, such as `failback`. */
  readonly label: string;
  readonly container: string;
  /** Absent: a container. */
  readonly type?: 'qemu';
  /** The cluster of the copy with which the operation began; null: it moves nothing. */
  readonly cluster: string | null;
  readonly status: Operation['status'];
  readonly [INTERNAL]?: {
    readonly statusLabel: string;
    readonly downSince?: number | undefined;
    readonly detectedAt?: number | null;
    readonly plannedDownMs?: number | null;
  };
  /** Epoch ms. */
  readonly startedAt: number;
  /** null: the operation is in progress, or was interrupted. */
  readonly endedAt: number | null;
  readonly requestedBy?: Requester;
  readonly reason: string;
  /** Set if `sync` follows the inventory. */
  readonly revision?: Revision;
  /** The move, `pve1/101 → pve2/1000101`; null: the operation moves nothing. */
  readonly move: string | null;
  /** The move as it is displayed, `CT 101 on pve1 → CT 1000101 on pve2`. */
  readonly moveText: string | null;
  readonly steps: readonly HistoryStep[];
}

interface HistoryStep {
  readonly step: string;
  readonly status: Operation['steps'][number]['status'];
  readonly startedAt: number;
  readonly tookMs: number | null;
  readonly note: string;
  readonly upid: string | null;
}

/** The rows, newest first. */
export function historyOf(operations: readonly Operation[]): HistoryRow[] {
  return operations.map(rowOf).toSorted((a, b) => b.startedAt - a.startedAt);
}

function rowOf(op: Operation): HistoryRow {
  const { data, action } = op;
  const done = op.kind === 'failover' && op.status === 'done';
  // An operation that was cancelled, or did not get that far, has moved nothing.
  const moved = done || (op.status !== 'cancelled' && data.live !== null);
  const kind = storedKind({ type: data.type ?? action?.from.type });
  const move =
    action === null || !moved
      ? null
      : [action.from, { ...(data.target ?? action.target), vmid: data.live?.vmid ?? action.vmid }];
  return {
    operation: op.id,
    kind: op.kind,
    label: operationLabel(op),
    container: op.container,
    ...kind,
    cluster: action?.from.cluster ?? null,
    status: op.status,
    [INTERNAL]: {
      statusLabel: statusLabel(op),
      downSince: data.downSince,
      detectedAt: data.detectedAt,
      plannedDownMs: plannedDowntimeMs(op),
    },
    startedAt: op.createdAt,
    endedAt: op.endedAt,
    ...(op.requestedBy === undefined ? {} : { requestedBy: op.requestedBy }),
    reason: op.reason,
    ...(op.revision === undefined ? {} : { revision: op.revision }),
    move: move?.map(({ node, vmid }) => `${node}/${vmid}`).join(' → ') ?? null,
    moveText: move?.map((copy) => copyName({ ...copy, ...kind }, action?.from.cluster)).join(' → ') ?? null,
    ...failoverCost(op),
    steps: op.steps.map(({ name, status, startedAt, endedAt, note, task }) => ({
      step: name,
      status,
      startedAt,
      tookMs: endedAt === null ? null : endedAt - startedAt,
      note,
      upid: task?.upid ?? null,
    })),
  };
}

/** The row's status as it is displayed. */
export function statusCell(row: HistoryRow): string {
  return row[INTERNAL]?.statusLabel ?? row.status;
}

/** Below this width, the move is left to `--operation`, so that each operation has one line. */
const NARROW = 140;

function narrowTable(rows: readonly HistoryRow[], width: number): string {
  const text = table(
    ['STARTED', 'GUEST', 'TYPE', 'STATUS', 'DOWNTIME', 'DATA LOSS', 'OPERATION'],
    rows.map((row) => [
      formatStamp(row.startedAt).slice(5, -3),
      row.container,
      row.label,
      statusCell(row),
      ...costCells(row),
      row.operation,
    ]),
    width,
    ['DATA LOSS', 'DOWNTIME'],
  );
  return `${text}\n${wrapLines('For details, add --operation ID.', width)}`;
}

function downtimeText(row: HistoryRow): string | null {
  const ms = row.outageMs ?? row[INTERNAL]?.plannedDownMs ?? null;
  return ms === null ? null : outageText(ms, row.uncountedMs);
}

function costCells(row: HistoryRow): string[] {
  return [downtimeText(row) ?? '-', row.lostMs === null ? '-' : formatDuration(row.lostMs)];
}

/** A table with one row per operation. */
export function historyTable(rows: readonly HistoryRow[], width: number): string {
  if (width < NARROW) return narrowTable(rows, width);
  return table(
    ['STARTED', 'GUEST', 'TYPE', 'STATUS', 'DURATION', 'DOWNTIME', 'DATA LOSS', 'OPERATION', 'MOVE'],
    rows.map((row) => [
      formatStamp(row.startedAt),
      row.container,
      row.label,
      statusCell(row),
      row.endedAt === null ? '-' : formatDuration(row.endedAt - row.startedAt),
      ...costCells(row),
      row.operation,
      row.moveText ?? '-',
    ]),
    width,
    ['DURATION', 'DATA LOSS', 'DOWNTIME'],
  );
}

function requesterText({ actor, reason }: Requester): string {
  return reason === '' ? `by ${actor}` : `by ${actor}: ${reason}`;
}

/** Everything about one operation, step by step. */
export function historyDetail(row: HistoryRow): string[] {
  const downtime = downtimeText(row);
  const took = row.endedAt === null ? 'not finished' : `took ${formatDuration(row.endedAt - row.startedAt)}`;
  return [
    `${row.operation}  ${row.label} ${row.container}: ${statusCell(row)}, ${took}`,
    ...(row.requestedBy === undefined ? [] : [`  requested  ${requesterText(row.requestedBy)}`]),
    `  reason     ${row.reason}`,
    ...(row.revision === undefined ? [] : [`  inventory  ${revisionText(row.revision)}`]),
    ...(row.moveText === null ? [] : [`  move       ${row.moveText}`]),
    ...(downtime === null ? [] : [`  downtime   ${downtime} (until the guest passed its checks)`]),
    ...(row.lostMs === null
      ? []
      : [`  data loss  ${formatDuration(row.lostMs)} (from the backup until the source last ran)`]),
    ...row.steps.map(({ step, status, startedAt, tookMs, note }) =>
      [
        `  +${formatDuration(Math.max(startedAt - row.startedAt, 0)).padEnd(12)}`,
        stepLabel(step),
        tookMs === null ? '' : `(${formatDuration(tookMs)})`,
        status === 'done' ? '' : status.toUpperCase(),
        note === '' ? '' : `— ${note}`,
      ]
        .filter((part) => part !== '')
        .join(' '),
    ),
  ];
}
