/** The wording of an audit, shared by all output formats. Pure. */

import { formatRoughDuration } from '../../../../decide/times/estimates.ts';
import { nodeKey } from '../../../../model/cluster/node-key.ts';
import { groupBy } from '../../../../util/lists.ts';
import { counted, listed } from '../../../../util/text.ts';
import { formatDuration, formatSpan } from '../../../../util/units.ts';
import { commandsOf, UNMEASURED } from '../consequences.ts';
import { staysDown, type AuditedGuest, type NodeAudit, type UnauditedGuest } from './model.ts';

/** Up to this many guests get one row each. With more, only problems are listed and the rest is counted. */
const MAX_ROWS = 20;
/** How many reasons are shown for a node, and how many commands for a reason. */
const MAX_LISTED = 6;

export const OUTCOME_TEXT: Readonly<Record<AuditedGuest['outcome'], string>> = {
  'stays-down': 'would stay down',
  'by-hand': 'would wait for you',
  automatic: 'would recover automatically',
};

/** The node's name: `pve1`, or `home/pve1` if there are several clusters. */
export function nodeName({ cluster, node }: NodeAudit, audit: readonly NodeAudit[]): string {
  return new Set(audit.map((nodeAudit) => nodeAudit.cluster)).size > 1 ? nodeKey({ cluster, node }) : node;
}

/** Summarizes the outcomes: how many guests recover automatically, need an operator, or stay down. */
export function outcomeSummary({ containers }: NodeAudit): string {
  const count = (outcome: AuditedGuest['outcome']): number =>
    containers.filter((guest) => guest.outcome === outcome).length;
  const { length } = containers;
  const [back, waiting, down] = [count('automatic'), count('by-hand'), count('stays-down')];
  if (length === 1)
    return `${containers[0]?.container ?? ''} ${OUTCOME_TEXT[containers[0]?.outcome ?? 'stays-down']}`;
  const counts = [
    [down, 'stays-down'],
    [waiting, 'by-hand'],
    [back, 'automatic'],
  ] as const;
  const whole = counts.find(([n]) => n === length);
  if (whole !== undefined)
    return `${length === 2 ? 'both' : `all ${length}`} guests ${OUTCOME_TEXT[whole[1]]}`;
  return `of ${length} guests, ${counts.flatMap(([n, outcome]) => (n === 0 ? [] : [`${n} ${OUTCOME_TEXT[outcome]}`])).join(', ')}`;
}

/** Describes the longest recovery time and the largest data loss; empty: no guest recovers. */
export function worstText({ containers }: NodeAudit): string {
  const back = containers.filter(({ outcome }) => outcome !== 'stays-down');
  const times = back.flatMap((guest) => guest.back?.ms ?? []);
  const lost = Math.max(...back.map(({ lostMs }) => lostMs ?? 0));
  const worst = Math.max(...back.map(({ worstLossMs }) => worstLossMs ?? 0));
  return [
    ...(back.length === 0 || times.length < back.length
      ? []
      : [`downtime ${back.length > 1 ? 'up to ' : ''}about ${formatRoughDuration(Math.max(...times))}`]),
    ...(back.length === 0
      ? []
      : [
          `data loss ${back.length > 1 ? 'up to ' : ''}${formatSpan(lost)}${worst > lost ? ` (at worst ${formatDuration(worst)})` : ''}`,
        ]),
  ].join(', ');
}

export interface AuditProblem {
  /** The problem in one sentence: `db and web would stay down: …`. */
  readonly text: string;
  readonly remedy: string | null;
  readonly commands: readonly string[];
}

/** The reasons why guests don't recover automatically, without duplicates. */
export function auditProblems({ containers, slowed, alertsLost }: NodeAudit): AuditProblem[] {
  const groups = groupBy(
    containers.filter(({ why }) => why !== null),
    ({ outcome, why, remedy }) => JSON.stringify([outcome, why, remedy]),
  );
  const all = [...groups.values()];
  const rest = all.slice(MAX_LISTED).flat().length;
  return [
    ...all.slice(0, MAX_LISTED).flatMap((group): AuditProblem[] => {
      const [first] = group;
      if (first === undefined) return [];
      const commands = commandsOf(group);
      return [
        {
          text: `${listed(group.map(({ container }) => container))} ${OUTCOME_TEXT[first.outcome]}: ${first.why ?? ''}${first.runOn === undefined || commands.length === 0 ? '' : `; on ${first.runOn}, run`}`,
          remedy: first.remedy,
          commands: commands.slice(0, MAX_LISTED),
        },
      ];
    }),
    ...(rest === 0
      ? []
      : [
          {
            text: `${counted(rest, 'more guest')}, for other reasons`,
            remedy: null,
            commands: [],
          },
        ]),
    ...[slowed ?? [], alertsLost ?? []].flat().map(({ text, fix }) => ({ text, remedy: fix, commands: [] })),
  ];
}

export const AUDIT_COLUMNS: readonly string[] = ['GUEST', 'TARGET', 'DOWNTIME', 'DATA LOSS', 'MAX LOSS'];

/** A row for each guest that recovers; none in a large fleet. */
export function rowsOf({ containers }: NodeAudit, audit: readonly NodeAudit[]): string[][] {
  if (audit.reduce((sum, node) => sum + node.containers.length, 0) > MAX_ROWS) return [];
  return containers
    .filter(({ outcome }) => outcome !== 'stays-down')
    .map(({ container, to, back, lostMs, worstLossMs, outcome }) => [
      container,
      to ?? '?',
      back === null
        ? '?'
        : `${formatRoughDuration(back.ms)}${outcome === 'by-hand' ? ' + your response' : ''}`,
      lostMs === null ? '?' : formatSpan(lostMs),
      worstLossMs === null ? '?' : formatDuration(worstLossMs),
    ]);
}

/** What the columns consist of; null: no table is shown. */
export function columnsText(audit: readonly NodeAudit[]): string | null {
  return audit.some((nodeAudit) => rowsOf(nodeAudit, audit).length > 0)
    ? 'Downtime is detection (polls and nodeGrace) and your response, plus queuing, restore and start. Max loss is the longest gap between backups, or the age of the backup if that is greater.'
    : null;
}

/** The longest gaps between the recent backups of the node's guests; null: none was measured. */
export function gapsText({ containers }: NodeAudit): string | null {
  const measured = containers
    .flatMap(({ container, measuredGapMs: ms }) => (ms === null ? [] : [{ container, ms }]))
    .toSorted((a, b) => b.ms - a.ms);
  const gaps = [...groupBy(measured, ({ ms }) => formatSpan(ms))].map(
    ([gap, same]) => `${gap} (${listed(same.map(({ container }) => container))})`,
  );
  return gaps.length === 0 ? null : `longest measured gap between recent backups: ${listed(gaps)}`;
}

/** The text about unprotected guests on the node; null: there are none. */
export function othersText({ others }: NodeAudit): string | null {
  if (others === 0) return null;
  return `${counted(others, 'unprotected guest')} would also go down`;
}

/** The nodes that host guests of the inventory. */
export function withGuests(audit: readonly NodeAudit[]): NodeAudit[] {
  return audit.filter(({ containers }) => containers.length > 0);
}

/** The text about nodes without protected guests; null: there are none. */
export function emptyText(audit: readonly NodeAudit[]): string | null {
  const empty = audit.filter(({ containers }) => containers.length === 0);
  return empty.length === 0
    ? null
    : `No protected guest runs on ${listed(empty.map((nodeAudit) => nodeName(nodeAudit, audit)))}.`;
}

/** A sentence for each manually stopped guest, which stays stopped. */
export function offTexts(audit: readonly NodeAudit[]): string[] {
  return audit.flatMap(({ node, off }) =>
    off.map(
      ({ container, why }) => `${container} is stopped, and would stay stopped if ${node} failed: ${why}.`,
    ),
  );
}

/** Returns a row for each node that is down, or for each that is not, for a page with more details elsewhere. */
export function auditCells(
  audit: readonly NodeAudit[],
  { isDown }: Pick<NodeAudit, 'isDown'>,
): { readonly node: string; readonly what: string; readonly troubles: readonly AuditProblem[] }[] {
  return withGuests(audit)
    .filter((nodeAudit) => nodeAudit.isDown === isDown)
    .map((nodeAudit) => ({
      node: `${nodeName(nodeAudit, audit)}${nodeAudit.isDown ? ' (down)' : ''}`,
      what: [outcomeSummary(nodeAudit), worstText(nodeAudit), othersText(nodeAudit)]
        .filter(Boolean)
        .join('; '),
      troubles: auditProblems(nodeAudit),
    }));
}

/** The whole audit in one sentence, after one for each guest that it could not cover. */
export function auditSummary(audit: readonly NodeAudit[], unaudited: readonly UnauditedGuest[]): string {
  return [
    ...unaudited.map(({ name, text, fix }) => `${name} is not protected: ${text} → ${fix ?? ''}.`),
    outcomeSentence(audit, unaudited.length > 0),
  ].join(' ');
}

function outcomeSentence(audit: readonly NodeAudit[], hasUnaudited: boolean): string {
  const all = audit.flatMap(({ containers }) => containers);
  const down = staysDown(audit).map(({ container }) => container);
  const waiting = all.filter(({ outcome }) => outcome === 'by-hand').length;
  if (all.length === 0)
    return audit.some(({ off }) => off.length > 0)
      ? 'No protected guest is running.'
      : 'No guest is protected.';
  if (down.length > 0)
    return `${listed(down)} would stay down if ${down.length === 1 ? 'its node' : 'their nodes'} failed now.`;
  const first = waiting === 0 ? '' : `; ${waiting} would wait for you first`;
  const other = hasUnaudited || audit.some(({ off }) => off.length > 0) ? 'other ' : '';
  return `Every ${other}protected guest would recover if its node failed${first}.`;
}

/** A note about the estimated times; null: none is needed. */
export function timesText(audit: readonly NodeAudit[]): string | null {
  const back = audit.flatMap(({ containers }) =>
    containers.filter(({ outcome }) => outcome !== 'stays-down'),
  );
  if (back.length === 0) return null;
  if (back.every((guest) => guest.back === null)) return UNMEASURED;
  return back.some((guest) => guest.back?.answers === false)
    ? 'Downtime is counted until the copy runs; the startup time of its service is untested.'
    : null;
}
