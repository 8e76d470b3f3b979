/** The summaries that all formats of the report share. Pure. */

import { standbyText } from '../../../decide/standby/overview.ts';
import { drillHistoryText } from '../../../model/copies/drill-text.ts';
import { revisionText } from '../../../model/inventory/checkout.ts';
import { nodeCells } from '../../../tell/views/node-table.ts';
import { counted, listed } from '../../../util/text.ts';
import { formatAge, formatStamp, zoneOf } from '../../../util/units.ts';
import type { Severity } from './components.ts';
import type { Report, ReportGuest } from './model.ts';

/** The overall state as one color. `mute`: the current state is unknown. */
export function stateOf({ containers, nodes, needs, looked, blind, stale, paused }: Report): Severity {
  if (blind || (stale && !looked)) return 'mute';
  if (containers.some((c) => c.runsTwice === true)) return 'bad';
  const left = containers.filter((c) => c.maintenance === null);
  if (left.some((c) => c.error !== null || c.verdict === 'unhealthy')) return 'bad';
  const doubtful =
    needs.length > 0 ||
    left.some((c) => c.verdict === 'unknown' || c.verdict === 'inconclusive') ||
    nodes.some((node) => node.state !== 'online' && node.maintenance === null);
  return doubtful || stale || paused !== null ? 'warn' : 'ok';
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
    ...(waiting === 0 && healthy === length && needs.length > 0 ? ['action required'] : []),
  ].join(', ');
}

/** When the report was made, and from what. */
export function originText({ at, lastRunAt, looked, revision }: Report): string {
  return [
    `As of ${formatStamp(at).slice(0, -3)} ${zoneOf(at)}${looked ? '' : ', from the stored state, without polling'}.`,
    `Last run: ${lastRunAt === null ? 'never' : formatAge(lastRunAt, at)}.`,
    ...(revision === undefined ? [] : [`Inventory: ${revisionText(revision)}.`]),
  ].join(' ');
}

const HEALTH: Readonly<Record<string, readonly [Severity, string]>> = {
  healthy: ['ok', 'up'],
  unhealthy: ['bad', 'down'],
  'stopped-by-hand': ['mute', 'stopped'],
};

export function healthOf({
  runsTwice,
  error,
  maintenance,
  verdict,
}: ReportGuest): readonly [Severity, string] {
  if (runsTwice === true) return ['bad', 'running twice'];
  if (error !== null) return ['bad', 'error state'];
  return maintenance === null ? (HEALTH[verdict] ?? ['warn', verdict]) : ['mute', 'maintenance'];
}

export function backupText({ backup, drilled, standby }: ReportGuest, now: number): string {
  return [
    backup.text,
    ...(drilled === null ? [] : [drillHistoryText(drilled, now)]),
    ...(standby === null ? [] : [standbyText(standby, now)]),
  ].join('; ');
}

/** The cells of `status`. An online node lists its guests instead of a prediction, which has its own section. */
export function nodeFacts({ nodes, at }: Report): string[][] {
  const rows = nodes.map((node) => {
    const guests = listed(node.containers.map(({ container }) => container)) || 'no monitored guests';
    return node.state === 'online' ? { ...node, detail: node.maintenance ?? guests } : node;
  });
  return nodeCells(rows, at);
}

/** The texts of a group of findings, with names if it is about several subjects. */
export function findingTexts(group: Report['findings']): string[] {
  const many = new Set(group.map((finding) => finding.name)).size > 1;
  return [...new Set(group.map((finding) => (many ? `${finding.name}: ${finding.text}` : finding.text)))];
}
