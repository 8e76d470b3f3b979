/** Sums the report up in a few words, for the beginning of every format. Pure. */
import { formatDuration } from '../../../util/units.ts';
import { guestNoun } from '../../../model/cluster/guest-kind.ts';
import { counted } from '../../../util/text.ts';
import type { Report } from './model.ts';
import type { Severity } from './components.ts';

/** The state of everything as one colour. `mute`: nobody knows the present state. */
export function stateOf({ containers, nodes, looked, blind, stale, paused }: Report): Severity {
  if (blind || (stale && !looked)) return 'mute';
  const left = containers.filter((c) => c.maintenance === null);
  if (left.some((c) => c.error !== null || c.verdict === 'unhealthy')) return 'bad';
  const doubtful =
    left.some((c) => c.verdict === 'unknown' || c.verdict === 'inconclusive') ||
    nodes.some((node) => node.state !== 'online' && node.maintenance === null);
  return doubtful || stale || paused !== null ? 'warn' : 'ok';
}

/** The headline: `all 12 containers healthy`, `10 of 12 containers healthy, 1 waits for you`. */
export function headline({ containers, lastRunAt, looked }: Report): string {
  const { length } = containers;
  const word = guestNoun(containers);
  const healthy = containers.filter((c) => c.verdict === 'healthy').length;
  const waiting = containers.filter((c) => c.error !== null).length;
  if (length === 0) return 'the inventory is empty';
  if (lastRunAt === null && !looked) return 'nothing has looked yet';
  const all = length === 1 ? `its ${word} is healthy` : `all ${length} ${word}s healthy`;
  const text = healthy === length ? all : `${healthy} of ${counted(length, word)} healthy`;
  return waiting === 0 ? text : `${text}, ${waiting} ${waiting === 1 ? 'waits' : 'wait'} for you`;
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
  const failover = operations.find((op) => op.kind === 'failover');
  return [
    {
      what: 'Last run',
      figure: lastRunAt === null ? 'never' : `${formatDuration(Math.max(at - lastRunAt, 0))} ago`,
      note: report.stale ? 'nothing is checked' : null,
    },
    ...(looked
      ? [
          {
            what: 'If a node dies',
            figure: `${alone} of ${guarded.length}`,
            note: `protected ${guestNoun(guarded)}s go on by themselves`,
          },
          {
            what: 'Oldest backup',
            figure:
              oldest === undefined ? 'none' : formatDuration(Math.max(at - (oldest.backup.at ?? at), 0)),
            note:
              without > 0
                ? `${counted(without, guestNoun(containers))} without one to use`
                : (oldest?.container ?? null),
          },
          {
            what: 'To mend',
            figure: String(findings.length),
            note: findings.length === 0 ? 'doctor is content' : 'by doctor',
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
