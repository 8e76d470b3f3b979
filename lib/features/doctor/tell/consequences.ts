/** Renders `doctor`'s predictions as a table. Pure. */

import { stoppingGate } from '../../../decide/gate.ts';
import { isGuestStoppedManually } from '../../../decide/health/manual-stop.ts';
import { reasonOf } from '../../../decide/refusal.ts';
import { recoveryEstimateText } from '../../../decide/times/estimates.ts';
import { guestNoun } from '../../../model/cluster/guest-kind.ts';
import { parseNodeKey } from '../../../model/cluster/node-key.ts';
import type { FailoverAction } from '../../../model/decision.ts';
import { INTERNAL } from '../../../model/internal.ts';
import { wrapText, wrapHanging } from '../../../tell/formats/wrap.ts';
import { groupBy } from '../../../util/lists.ts';
import { formatAgo, formatDuration, formatSpan } from '../../../util/units.ts';
import { blockReason, remedy } from '../decide/predictions/block-reason.ts';
import type { Consequence } from '../decide/predictions/consequence.ts';
import { isRoutine, isUnremarkable, routineText, targetsText } from './routine.ts';

export interface PredictionRow {
  readonly event: string;
  /** Only in brief rows: the event has already happened. */
  readonly isDown?: boolean;
  readonly containers: readonly string[];
  /** Absent: all of them are containers. */
  readonly type?: 'qemu';
  /** The outcome in a sentence. */
  readonly text: string;
  /** The commands for the operator, in order. */
  readonly commands: readonly string[];
  /** The change that is needed first if no command helps. */
  readonly remedy: string | null;
  /** When the last of the guests recovers; null: none recovers, or the time is unknown. */
  readonly back: string | null;
  /** The data loss, now and in the worst case; null: none, or unknown. */
  readonly loss: string | null;
}

/**
 * The rows of one cluster's table, by event. Guests with the same outcome share a row. `now`: epoch ms. `isBrief`
 * shortens or omits the outcomes that are as expected.
 */
export function predictionRows(
  consequences: readonly Consequence[],
  now: number,
  { isBrief = false } = {},
): PredictionRow[] {
  const all = [...new Set(consequences.map((consequence) => consequence.container))];
  const isCut = ({ event }: Consequence): boolean => event === 'node-cut-off';
  const remedyOf = (consequence: Consequence): string | null =>
    isCut(consequence) || consequence.outcome !== 'blocked' ? null : remedy(consequence);
  const groups = groupBy(consequences, (consequence) =>
    JSON.stringify([
      consequence.event,
      // The text about a failed node contains its name, so each node gets a separate row.
      consequence.event === 'node-dies' ? consequence.node : '',
      isCut(consequence)
        ? partitionText(consequence, consequences)
        : outcomeText([withoutDetails(consequence)], 0),
      isCut(consequence)
        ? []
        : consequence.commands.filter((command) => command !== failoverCommand(consequence.container)),
      remedyOf(consequence),
    ]),
  );
  const nodes = new Set(consequences.map((consequence) => consequence.node)).size;
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined || (isBrief && group.every(isUnremarkable))) return [];
    const outcome = isBrief && group.every(isRoutine) ? routineText(first, group) : outcomeText(group, now);
    const guests = [...new Set(group.map((consequence) => consequence.container))];
    return {
      text: isCut(first) ? partitionText(first, consequences) : outcome,
      ...(isBrief ? { isDown: first.isDown && first.event === 'node-dies' } : {}),
      // The commands are the same as for a failed node, and are shown in that row.
      commands: isCut(first)
        ? []
        : first.event === 'service-dies'
          ? singleGuestCommands(group)
          : commandsOf(group),
      remedy: remedyOf(first),
      event: eventText(group, nodes),
      back: recoveryTimeText(group),
      loss: lossText(group, now),
      containers: guests.length === all.length && all.length > 3 ? ['all'] : guests,
      ...(guestNoun(group.flatMap(({ decision }) => decision.current ?? [])) === 'guest'
        ? { type: 'qemu' }
        : {}),
    };
  });
}

/** Omits each remedy that an earlier row already shows. */
export function withRemediesOnce(rows: readonly PredictionRow[]): PredictionRow[] {
  return rows.map((row, index) =>
    rows.slice(0, index).some(({ remedy: earlier }) => earlier === row.remedy)
      ? { ...row, remedy: null }
      : row,
  );
}

/** The consequence without the details that may differ within a row: the target node and the age of the backup. */
function withoutDetails(consequence: Consequence): Consequence {
  const { action } = consequence;
  if (action === null) return consequence;
  const backupAt = action.backupAt === null ? null : 0;
  return { ...consequence, action: { ...action, backupAt, target: { ...action.target, node: '' } } };
}

function failoverCommand(guest: string): string {
  return `proxwarden failover ${guest}`;
}

/** The commands for all guests, without duplicates. One command can fail over several guests. */
export function commandsOf(
  group: readonly { readonly container: string; readonly commands: readonly string[] }[],
): string[] {
  const moved = group.flatMap(({ container, commands }) =>
    commands.includes(failoverCommand(container)) ? [container] : [],
  );
  const others = group.flatMap(({ container, commands }) =>
    commands.filter((command) => command !== failoverCommand(container)),
  );
  return [
    ...new Set(others),
    ...(moved.length === 0 ? [] : [failoverCommand([...new Set(moved)].join(' '))]),
  ];
}

/** The commands for the failure of a single guest. The others are still running, and must not be moved with it. */
function singleGuestCommands(group: readonly Consequence[]): string[] {
  const all = [...new Set(group.flatMap(({ commands }) => commands))];
  const others = all.filter(
    (command) => !group.some(({ container }) => command === failoverCommand(container)),
  );
  return all.length - others.length > 1 ? [...others, failoverCommand('NAME')] : all;
}

/** The time from the failure until the last guest is back: `back online in about 4 min`. */
function recoveryTimeText(group: readonly Consequence[]): string | null {
  const known = group.flatMap(({ back }) => back ?? []).toSorted((a, b) => b.ms - a.ms);
  const [last] = known;
  if (last === undefined || known.length < group.length) return null;
  const response = group[0]?.outcome === 'by-hand' ? ', plus your response time' : '';
  return `${group.length > 1 ? 'all ' : ''}${recoveryEstimateText(last.ms, last)}${response}`;
}

/** The largest loss: `data loss: 4 h, at worst 1 d`. */
function lossText(group: readonly Consequence[], now: number): string | null {
  const worst = Math.max(...group.map(({ worstLossMs }) => worstLossMs ?? 0));
  const lost = Math.max(...group.map(({ action }) => now - (action?.backupAt ?? now)));
  // With only one guest, the sentence already gives the age of the backup.
  if (worst === 0 && (group.length === 1 || lost === 0)) return null;
  return `data loss: ${formatSpan(lost)}${worst > lost ? `, at worst ${formatDuration(worst)}` : ''}`;
}

export const UNMEASURED = 'Restore times are unknown. Run `proxwarden drill NAME` to measure them.';

/** A note that no restore time has been measured for any guest; null: no note is needed. */
export function unmeasured(consequences: readonly Consequence[]): string | null {
  const returning = consequences.filter(({ event, action }) => event === 'node-dies' && action !== null);
  return returning.length === 0 || returning.some(({ back }) => back !== undefined) ? null : UNMEASURED;
}

function eventText(group: readonly Consequence[], all: number): string {
  const nodes = [...new Set(group.map((consequence) => consequence.node))];
  const node = nodes.length > 1 && nodes.length === all ? 'a node' : nodes.join(' or ');
  switch (group[0]?.event) {
    case undefined:
      return '';
    case 'node-dies':
      return group[0].isDown ? `${node} is down` : `${node} fails`;
    case 'service-dies':
      return 'a service fails';
    case 'node-cut-off':
      return `${node} is cut off`;
    case 'runner-cut-off':
      return 'this host is cut off';
  }
}

/** The sentence for guests that differ only in the details that `withoutDetails` removes. */
function outcomeText(group: readonly Consequence[], now: number): string {
  const [consequence] = group;
  if (consequence === undefined) return '';
  const actions = group.flatMap(({ action }) => action ?? []);
  const first = consequence.restarts ? 'would be restarted in place once; if that fails, ' : '';
  switch (consequence.outcome) {
    case 'automatic':
      return `automatic: ${first}${actionText(actions, now)}`;
    case 'by-hand':
      return `${first}would wait for you because ${blockReason(consequence)}; after ${consequence.needsConfirmation ? 'your confirmation' : 'your command'}${consequence.runOn === undefined ? '' : ` on ${consequence.runOn}`}, ${actionText(actions, now)}`;
    case 'blocked':
      return `${first}would be blocked: ${blockReason(consequence)}`;
    case 'nothing':
      if (isGuestStoppedManually(consequence.decision.verdict))
        return `would stay stopped: ${consequence.decision.verdict.reason}`;
      // The failed checks differ between guests, but the reason for doubting the failure is the same for all.
      return `no action would be taken: ${doubtOf(consequence) ?? reasonOf(consequence.decision)}`;
  }
}

function doubtOf({ decision }: Consequence): string | undefined {
  return stoppingGate(decision) === undefined ? decision.verdict[INTERNAL]?.doubt : undefined;
}

function actionText(actions: readonly FailoverAction[], now: number): string {
  const [action] = actions;
  if (action === undefined) return 'no action would be taken';
  const { fence, sourceAlive, retire, standby } = action;
  const to = targetsText(actions);
  const nodes = fence.map((key) => parseNodeKey(key).node);
  const off = nodes.length === 0 ? '' : `${nodes.join(' and ')} would be fenced, and `;
  if (sourceAlive) return `the guest would be stopped, backed up and moved to ${to}`;
  const ages = new Set(
    actions.map((candidate) =>
      candidate.backupAt === null ? '' : `from ${formatAgo(candidate.backupAt, now)}`,
    ),
  );
  const age = ages.size > 1 ? null : [...ages].join('');
  const risk = retire === 'risk-accepted' ? '; the original could start when its node recovers' : '';
  if (standby !== undefined)
    return `${off}the standby ${actions.length > 1 ? 'of each ' : ''}on ${to} would be started with the data ${age ?? 'from its newest backup'}${risk}`;
  const what = age === null ? 'the newest backup of each guest' : `the backup ${age}`.trimEnd();
  return `${off}${what} would be restored on ${to}${risk}`;
}

/**
 * Describes a node that is cut off but keeps running. The outcome depends on whether the ProxWarden host can still
 * reach its services.
 */
function partitionText(consequence: Consequence, all: readonly Consequence[]): string {
  if (consequence.isArmed === true)
    return 'its watchdog would reset it with all its guests after about a minute; unless it rejoins, the same as a node failure';
  const nodeFailure = all.find((c) => c.event === 'node-dies' && c.container === consequence.container);
  const first =
    consequence.outcome === 'nothing' && consequence.decision.verdict.kind === 'healthy'
      ? `no action while ${consequence.askedByApi ? 'its API responds' : 'its services respond'}; otherwise `
      : `${outcomeText([consequence], 0)}; if its services stop responding, `;
  if (nodeFailure === undefined) return `${first}the outcome is unknown`;
  const same = `${first}the same as a node failure`;
  if (nodeFailure.twoCopies)
    return `${same}, but the node keeps running, so two copies would run until the link is restored (proof: offline-accepted accepts this risk)`;
  if (nodeFailure.outcome === 'automatic')
    return `${same}, and the node would be fenced before the copy starts`;
  if (nodeFailure.needsConfirmation)
    return `${same}, but the node keeps running, so power it off before you confirm`;
  return same;
}

/** `columns`: Infinity disables line wrapping. */
export function predictionTable(rows: readonly PredictionRow[], columns: number): string {
  const header = ['IF', 'GUEST', 'THEN'] as const;
  const width = (cells: readonly string[], most: number): number =>
    Math.min(Math.max(...cells.map((c) => c.length)), most);
  const first = width([header[0], ...rows.map((r) => r.event)], columns < 100 ? 15 : 24);
  const second = width([header[1], ...rows.map((r) => r.containers.join(', '))], columns < 100 ? 14 : 28);
  const rest = Math.max(columns - first - second - 4, 30);
  const lines = [line([header[0]], [header[1]], [header[2]], first, second)];
  let before = '';
  for (const row of withRemediesOnce(rows)) {
    const event = row.event === before ? [''] : wrapText(row.event, first, '');
    before = row.event;
    const then = [
      ...wrapText(row.text, rest, ''),
      ...(row.back === null ? [] : [row.back]),
      ...(row.loss === null ? [] : [row.loss]),
      ...row.commands.map((command) => `$ ${command}`),
      ...(row.remedy === null ? [] : wrapHanging(`→ ${row.remedy}`, rest, '')),
    ];
    lines.push(line(event, wrapText(row.containers.join(', '), second, ''), then, first, second));
  }
  return lines.join('\n');
}

function line(
  singular: readonly string[],
  two: readonly string[],
  three: readonly string[],
  first: number,
  second: number,
): string {
  const height = Math.max(singular.length, two.length, three.length);
  return Array.from({ length: height }, (_, i) =>
    `${(singular[i] ?? '').padEnd(first)}  ${(two[i] ?? '').padEnd(second)}  ${three[i] ?? ''}`.trimEnd(),
  ).join('\n');
}
