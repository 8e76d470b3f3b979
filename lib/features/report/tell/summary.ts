/** Summarizes the report for the top of every format. Pure. */

import { counted, listed } from '../../../util/text.ts';
import { formatDuration } from '../../../util/units.ts';
import type { Severity } from './components.ts';
import type { Report } from './model.ts';

/** The overall state as one color. `mute`: the current state is unknown. */
export function stateOf({ containers, nodes, needs, looked, blind, stale, paused }: Report): Severity {
  if (blind || (stale && !looked)) return 'mute';
  if (containers.some((c) => c.runsTwice === true)) return 'bad';
  const left = containers.filter((c) => c.maintenance === null);
  if (left.some((c) => c.error !== null || c.verdict === 'unhealthy')) return 'bad';
  const doubtful =
    needs.length > 0 ||
    left.some(isUnprotected) ||
    left.some((c) => c.verdict === 'unknown' || c.verdict === 'inconclusive') ||
    nodes.some((node) => node.state !== 'online' && node.maintenance === null);
  return doubtful || stale || paused !== null ? 'warn' : 'ok';
}

/** The report's own poll may find this before the daily check does. */
function isUnprotected({ mode, verdict, nodeDies, backup }: Report['containers'][number]): boolean {
  return (
    mode === 'protect' && verdict === 'healthy' && (nodeDies?.outcome === 'blocked' || backup.kind === 'old')
  );
}

/** Beyond this many offline nodes, the headline gives their number. */
const MAX_NAMED_NODES = 3;

/** The headline: `all 12 guests healthy`, `pve1 offline, 10 of 12 guests healthy, 1 requires action`. */
export function headline({ containers, nodes, needs, lastRunAt, looked }: Report): string {
  const { length } = containers;
  const healthy = containers.filter((c) => c.verdict === 'healthy' && c.runsTwice !== true).length;
  const twice = containers.filter((c) => c.runsTwice === true).length;
  const waiting = containers.filter((c) => c.error !== null).length;
  if (length === 0) return 'the inventory is empty';
  if (lastRunAt === null && !looked) return 'no runs yet';
  const all = length === 1 ? '1 of 1 guest healthy' : `all ${length} guests healthy`;
  const text = healthy === length ? all : `${healthy} of ${counted(length, 'guest')} healthy`;
  const offline = nodes.filter(({ state }) => state === 'offline').map(({ node }) => node);
  const named = offline.length > MAX_NAMED_NODES ? counted(offline.length, 'node') : listed(offline);
  return [
    ...(twice === 0 ? [] : [`${counted(twice, 'guest')} running twice`]),
    ...(offline.length === 0 ? [] : [`${named} offline`]),
    text,
    ...(waiting === 0 ? [] : [`${waiting} ${waiting === 1 ? 'requires' : 'require'} action`]),
    ...(waiting === 0 &&
    healthy === length &&
    (needs.length > 0 || containers.some((c) => c.maintenance === null && isUnprotected(c)))
      ? ['action required']
      : []),
  ].join(', ');
}

export interface Tile {
  readonly what: string;
  readonly figure: string;
  readonly note: string | null;
}

export function tiles(report: Report): Tile[] {
  const { containers, lastRunAt, at, looked, findings, operations } = report;
  const guarded = containers.filter((c) => c.mode === 'protect');
  const alone = guarded.filter((c) => c.nodeDies?.outcome === 'automatic').length;
  const oldest = containers
    .filter((c) => c.backup.at !== null)
    .toSorted((a, b) => (a.backup.at ?? 0) - (b.backup.at ?? 0))[0];
  const without = containers.filter((c) => c.backup.kind === 'none' || c.backup.kind === 'old').length;
  const failover = operations.find((op) => op.label === 'failover');
  return [
    {
      what: 'Last run',
      figure: lastRunAt === null ? 'never' : `${formatDuration(Math.max(at - lastRunAt, 0))} ago`,
      note: report.stale ? 'no guest is monitored' : null,
    },
    ...(looked
      ? [
          {
            what: 'If a node failed',
            figure: `${alone} of ${guarded.length}`,
            note: 'would recover automatically',
          },
          {
            what: 'Oldest backup',
            figure:
              oldest === undefined ? 'none' : formatDuration(Math.max(at - (oldest.backup.at ?? at), 0)),
            note:
              without > 0
                ? `${counted(without, 'guest')} without a usable backup`
                : (oldest?.container ?? null),
          },
          {
            what: 'To fix',
            figure: String(findings.length),
            note: findings.length === 0 ? 'no findings' : 'doctor findings',
          },
        ]
      : []),
    {
      what: 'Last failover',
      figure: failover === undefined ? 'none' : `${formatDuration(Math.max(at - failover.startedAt, 0))} ago`,
      note: failover === undefined ? null : `${failover.container}: ${failover.status}`,
    },
  ];
}

/** The texts of a group of findings, with names if it is about several subjects. */
export function findingTexts(group: Report['findings']): string[] {
  const many = new Set(group.map((finding) => finding.name)).size > 1;
  return [...new Set(group.map((finding) => (many ? `${finding.name}: ${finding.text}` : finding.text)))];
}
