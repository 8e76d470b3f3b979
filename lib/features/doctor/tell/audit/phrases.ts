/** The wording of an audit, shared by all output formats. Pure. */
import { formatRoughDuration } from '../../../../decide/times/estimates.ts';
import { guestNoun } from '../../../../model/cluster/guest-kind.ts';
import { counted, listed } from '../../../../util/text.ts';
import { formatDuration, formatSpan } from '../../../../util/units.ts';
import { commandsOf, UNMEASURED } from '../consequences.ts';
import { staysDown, type AuditedGuest, type NodeAudit } from './model.ts';
import { groupBy } from '../../../../util/lists.ts';

/** Up to this many guests get one row each. With more, only problems are listed and the rest is counted. */
const MAX_ROWS = 20;
/** How many reasons are shown for a node, and how many commands for a reason. */
const MAX_LISTED = 6;

/** The node's name: `pve1`, or `home/pve1` if there are several clusters. */
export function nodeName({ cluster, node }: NodeAudit, audit: readonly NodeAudit[]): string {
  return new Set(audit.map((nodeAudit) => nodeAudit.cluster)).size > 1 ? `${cluster}/${node}` : node;
}

/** Summarizes the outcomes: how many guests recover automatically, need an operator, or stay down. */
export function outcomeSummary({ containers }: NodeAudit): string {
  const count = (outcome: AuditedGuest['outcome']): number =>
    containers.filter((guest) => guest.outcome === outcome).length;
  const { length } = containers;
  const [back, waiting, down] = [count('automatic'), count('by-hand'), count('stays-down')];
  if (length === 1)
    return `${containers[0]?.container ?? ''} ${back > 0 ? 'comes back by itself' : waiting > 0 ? 'waits for you' : 'stays down'}`;
  const some = (n: number, singular: string, many: string): string[] =>
    n === 0 ? [] : [`${n} ${n === 1 ? singular : many}`];
  const all = `${length === 2 ? 'both' : `all ${length}`} ${guestNoun(containers)}s`;
  if (back === length) return `${all} come back by themselves`;
  if (waiting === length) return `${all} wait for you`;
  if (down === length) return `${all} stay down`;
  return `of ${length} ${guestNoun(containers)}s ${[
    ...some(down, 'stays down', 'stay down'),
    ...some(waiting, 'waits for you', 'wait for you'),
    ...some(back, 'comes back by itself', 'come back by themselves'),
  ].join(', ')}`;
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
      : [
          `${back.length > 1 ? 'the last one is back' : 'back'} in about ${formatRoughDuration(Math.max(...times))}`,
        ]),
    ...(back.length === 0
      ? []
      : [
          `${back.length > 1 ? 'up to ' : ''}${formatSpan(lost)} of data are lost${worst > lost ? `, at worst ${formatDuration(worst)}` : ''}`,
        ]),
  ].join(', ');
}

export interface AuditProblem {
  /** The problem in one sentence: `db and web stay down: …`. */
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
      const [singular, many] =
        first.outcome === 'stays-down' ? ['stays down', 'stay down'] : ['waits for you', 'wait for you'];
      const commands = commandsOf(group);
      return [
        {
          text: `${listed(group.map(({ container }) => container))} ${group.length === 1 ? singular : many}: ${first.why ?? ''}`,
          remedy: first.remedy,
          commands: commands.slice(0, MAX_LISTED),
        },
      ];
    }),
    ...(rest === 0
      ? []
      : [
          {
            text: `${counted(rest, `more ${guestNoun(containers)}`)}, for other reasons`,
            remedy: null,
            commands: [],
          },
        ]),
    ...[slowed ?? [], alertsLost ?? []].flat().map(({ text, fix }) => ({ text, remedy: fix, commands: [] })),
  ];
}

export function columnsOf({ containers }: NodeAudit): string[] {
  return [guestNoun(containers).toUpperCase(), 'BACK ON', 'BACK IN', 'DATA LOST', 'AT WORST'];
}

/** A row for each guest that recovers; none in a large fleet. */
export function rowsOf({ containers }: NodeAudit, audit: readonly NodeAudit[]): string[][] {
  if (audit.reduce((sum, node) => sum + node.containers.length, 0) > MAX_ROWS) return [];
  return containers
    .filter(({ outcome }) => outcome !== 'stays-down')
    .map(({ container, to, back, lostMs, worstLossMs, outcome }) => [
      container,
      to ?? '?',
      back === null ? '?' : `${formatRoughDuration(back.ms)}${outcome === 'by-hand' ? ' after you' : ''}`,
      lostMs === null ? '?' : formatSpan(lostMs),
      worstLossMs === null ? '?' : formatDuration(worstLossMs),
    ]);
}

/** The text about unprotected guests on the node; null: there are none. */
export function othersText({ others }: NodeAudit): string | null {
  if (others === 0) return null;
  return others === 1
    ? '1 other guest runs there, and nobody protects it'
    : `${others} other guests run there, and nobody protects them`;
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
    : `Nothing that is protected runs on ${listed(empty.map((nodeAudit) => nodeName(nodeAudit, audit)))}.`;
}

/** A sentence for each manually stopped guest, which stays stopped. */
export function offTexts(audit: readonly NodeAudit[]): string[] {
  return audit.flatMap(({ node, off }) =>
    off.map(({ container, why }) => `${container} is off, and stays off when ${node} dies: ${why}.`),
  );
}

/** Returns a row for each node, for a page with more details elsewhere. */
export function auditCells(
  audit: readonly NodeAudit[],
): { readonly node: string; readonly what: string; readonly troubles: readonly AuditProblem[] }[] {
  return withGuests(audit).map((nodeAudit) => ({
    node: `${nodeName(nodeAudit, audit)}${nodeAudit.isDown ? ' (down)' : ''}`,
    what: [outcomeSummary(nodeAudit), worstText(nodeAudit), othersText(nodeAudit)].filter(Boolean).join('; '),
    troubles: auditProblems(nodeAudit),
  }));
}

/** The whole audit in one sentence. */
export function auditSummary(audit: readonly NodeAudit[]): string {
  const all = audit.flatMap(({ containers }) => containers);
  const down = staysDown(audit).map(({ container }) => container);
  const waiting = all.filter(({ outcome }) => outcome === 'by-hand').length;
  if (all.length === 0)
    return audit.some(({ off }) => off.length > 0)
      ? 'Nothing that is protected runs now.'
      : 'Nothing is protected.';
  if (down.length > 0) return `If its node died now, ${listed(down)} would stay down.`;
  const first = waiting === 0 ? '' : `; ${waiting} ${waiting === 1 ? 'waits' : 'wait'} for you first`;
  const other = audit.some(({ off }) => off.length > 0) ? 'other ' : '';
  return `Every ${other}protected ${guestNoun(all)} comes back when its node dies${first}.`;
}

/** A note about the estimated times; null: none is needed. */
export function timesText(audit: readonly NodeAudit[]): string | null {
  const back = audit.flatMap(({ containers }) =>
    containers.filter(({ outcome }) => outcome !== 'stays-down'),
  );
  if (back.length === 0) return null;
  if (back.every((guest) => guest.back === null)) return UNMEASURED;
  return back.some((guest) => guest.back?.answers === false)
    ? 'These times are until the copy runs; how soon its service answers is untested.'
    : null;
}
