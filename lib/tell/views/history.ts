/** Lists past operations with their steps and times, from the journals. Pure. */
import { failoverCost, type FailoverCost } from '../../decide/times/cost.ts';
import { storedKind, guestNoun } from '../../model/cluster/guest-kind.ts';
import type { Operation } from '../../model/operation.ts';
import { formatDuration, formatStamp } from '../../util/units.ts';
import { table } from '../formats/tables.ts';

export interface HistoryRow extends FailoverCost {
  readonly operation: string;
  readonly kind: Operation['kind'];
  readonly container: string;
  /** Absent: a container. */
  readonly type?: 'qemu';
  /** The cluster of the copy with which the operation began; null: it moves nothing. */
  readonly cluster: string | null;
  readonly status: Operation['status'];
  /** Epoch ms. */
  readonly startedAt: number;
  /** null: the operation is under way, or was interrupted. */
  readonly endedAt: number | null;
  readonly reason: string;
  /** The move, `pve1/101 → pve2/1000101`; null: the operation moves nothing. */
  readonly move: string | null;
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
  return {
    operation: op.id,
    kind: op.kind,
    container: op.container,
    ...storedKind({ type: data.type ?? action?.from.type }),
    cluster: action?.from.cluster ?? null,
    status: op.status,
    startedAt: op.createdAt,
    endedAt: op.endedAt,
    reason: op.reason,
    move:
      action === null || !moved
        ? null
        : `${action.from.node}/${action.from.vmid} → ${data.target?.node ?? action.target.node}/${data.live?.vmid ?? action.vmid}`,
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

/** Below this width, the losses are shown under each row instead of in columns. */
const NARROW = 120;

/** A table with one line per operation. */
export function historyTable(rows: readonly HistoryRow[], width: number): string {
  const name = guestNoun(rows).toUpperCase();
  if (width < NARROW)
    return table(
      ['WHEN', name, 'WHAT', 'STATUS', 'OPERATION', 'MOVED'],
      rows.map((row) => [
        formatStamp(row.startedAt),
        row.container,
        row.kind,
        row.status,
        row.operation,
        [
          row.move ?? [],
          row.outageMs === null ? [] : `down for ${formatDuration(row.outageMs)}`,
          row.lostMs === null ? [] : `${formatDuration(row.lostMs)} of data lost`,
        ]
          .flat()
          .join(', '),
      ]),
      width,
    );
  return table(
    ['WHEN', name, 'WHAT', 'STATUS', 'TOOK', 'OUTAGE', 'DATA LOST', 'OPERATION', 'MOVED'],
    rows.map((row) => [
      formatStamp(row.startedAt),
      row.container,
      row.kind,
      row.status,
      row.endedAt === null ? '-' : formatDuration(row.endedAt - row.startedAt),
      row.outageMs === null ? '-' : formatDuration(row.outageMs),
      row.lostMs === null ? '-' : formatDuration(row.lostMs),
      row.operation,
      row.move ?? '-',
    ]),
    width,
    ['TOOK', 'DATA LOST', 'OUTAGE'],
  );
}

/** Everything about one operation, step by step. */
export function historyDetail(row: HistoryRow): string[] {
  const took = row.endedAt === null ? 'not ended' : `took ${formatDuration(row.endedAt - row.startedAt)}`;
  return [
    `${row.operation}  ${row.kind} ${row.container}: ${row.status}, ${took}`,
    `  why      ${row.reason}`,
    ...(row.move === null ? [] : [`  moved    ${row.move}`]),
    ...(row.outageMs === null
      ? []
      : [`  outage   ${formatDuration(row.outageMs)}, from the first failure or the stop to the answer`]),
    ...(row.lostMs === null
      ? []
      : [`  lost     ${formatDuration(row.lostMs)} of data, the age of the backup`]),
    ...row.steps.map(({ step, status, startedAt, tookMs, note }) =>
      [
        `  +${formatDuration(Math.max(startedAt - row.startedAt, 0)).padEnd(12)}`,
        step,
        tookMs === null ? '' : `(${formatDuration(tookMs)})`,
        status === 'done' ? '' : status.toUpperCase(),
        note === '' ? '' : `— ${note}`,
      ]
        .filter((part) => part !== '')
        .join(' '),
    ),
  ];
}
