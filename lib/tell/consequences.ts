/** Shows `doctor`'s predictions in a table for people. Pure. */
import type { Consequence } from '../decide/doctor/consequences.ts';
import type { FailoverAction } from '../model/decision.ts';
import { isLeftAlone } from '../decide/health/stopped-by-hand.ts';
import { targetName } from '../decide/copies/clusters-and-vmids.ts';
import { backText } from '../decide/times/expected.ts';
import { groupBy } from '../lists.ts';
import { wordFor } from '../model/guest-kind.ts';
import { listed } from '../text.ts';
import { formatAgo, formatDuration, formatSpan } from '../units.ts';
import { fill, hanging } from './wrap.ts';
import { nodeAt } from '../model/node.ts';
import { INTERNAL } from '../model/internal.ts';
import { stoppingGate } from '../decide/gate.ts';

export interface Outcome {
  readonly event: string;
  readonly containers: readonly string[];
  /** Absent: all of them are containers. */
  readonly type?: 'qemu';
  /** The outcome in a sentence. */
  readonly text: string;
  /** The commands for a person, in this order. */
  readonly commands: readonly string[];
  /** The change that is needed first if no command helps. */
  readonly remedy: string | null;
  /** When the last of the containers is back; null: none comes back, or nobody knows. */
  readonly back: string | null;
  /** How much data is lost, now and at worst; null: none, or nobody knows. */
  readonly loss: string | null;
}

/** The rows of one cluster's table: by event, and containers with the same fate together. `now`: epoch ms. */
export function outcomes(consequences: readonly Consequence[], now: number): Outcome[] {
  const all = [...new Set(consequences.map((one) => one.container))];
  const isCut = ({ event }: Consequence): boolean => event === 'node-cut-off';
  const remedyOf = (one: Consequence): string | null =>
    isCut(one) || one.outcome !== 'blocked' ? null : remedy(one);
  const groups = groupBy(consequences, (one) =>
    JSON.stringify([
      one.event,
      // The text about a dead node has its name, so each node keeps a row of its own.
      one.event === 'node-dies' ? one.node : '',
      isCut(one) ? cutOff(one, consequences) : sentence([alike(one)], 0),
      isCut(one) ? [] : one.commands.filter((command) => command !== moveOf(one.container)),
      remedyOf(one),
    ]),
  );
  const nodes = new Set(consequences.map((one) => one.node)).size;
  return [...groups.values()].flatMap((ones) => {
    const [first] = ones;
    if (first === undefined) return [];
    const containers = [...new Set(ones.map((one) => one.container))];
    return {
      text: isCut(first) ? cutOff(first, consequences) : sentence(ones, now),
      // The commands are the same as for a dead node, and are shown there.
      commands: isCut(first) ? [] : first.event === 'service-dies' ? oneByOne(ones) : commandsOf(ones),
      remedy: remedyOf(first),
      event: eventText(ones, nodes),
      back: lastBack(ones),
      loss: lossText(ones, now),
      containers: containers.length === all.length && all.length > 3 ? ['all'] : containers,
      ...(wordFor(ones.flatMap(({ decision }) => decision.current ?? [])) === 'guest'
        ? { type: 'qemu' }
        : {}),
    };
  });
}

/** The consequence without details that may differ within a row: the node that takes the container, and the age of its backup. */
function alike(one: Consequence): Consequence {
  const { action } = one;
  if (action === null) return one;
  const backupAt = action.backupAt === null ? null : 0;
  return { ...one, action: { ...action, backupAt, target: { ...action.target, node: '' } } };
}

function moveOf(container: string): string {
  return `proxwarden failover ${container}`;
}

/** The commands for all containers, each one once: one command can move several containers. */
export function commandsOf(
  ones: readonly { readonly container: string; readonly commands: readonly string[] }[],
): string[] {
  const moved = ones.flatMap(({ container, commands }) =>
    commands.includes(moveOf(container)) ? [container] : [],
  );
  const others = ones.flatMap(({ container, commands }) =>
    commands.filter((one) => one !== moveOf(container)),
  );
  return [...new Set(others), ...(moved.length === 0 ? [] : [moveOf([...new Set(moved)].join(' '))])];
}

/** The commands if only one of the containers has failed. The others run, and must not be moved with it. */
function oneByOne(ones: readonly Consequence[]): string[] {
  const all = [...new Set(ones.flatMap(({ commands }) => commands))];
  const others = all.filter((command) => !ones.some(({ container }) => command === moveOf(container)));
  return all.length - others.length > 1 ? [...others, moveOf('NAME')] : all;
}

/** The time of the last container: `back in about 4 min`. */
function lastBack(ones: readonly Consequence[]): string | null {
  const known = ones.flatMap(({ back }) => back ?? []).toSorted((a, b) => b.ms - a.ms);
  const [last] = known;
  if (last === undefined || known.length < ones.length) return null;
  const after = ones[0]?.outcome === 'by-hand' ? ' after that' : '';
  return `${ones.length > 1 ? 'all ' : ''}${backText(last.ms, last)}${after}`;
}

/** The largest loss: `data lost: 4 h, at worst 1 d`. */
function lossText(ones: readonly Consequence[], now: number): string | null {
  const worst = Math.max(...ones.map(({ worstLossMs }) => worstLossMs ?? 0));
  const lost = Math.max(...ones.map(({ action }) => now - (action?.backupAt ?? now)));
  // With only one container, the sentence already says how old the backup is.
  if (worst === 0 && (ones.length === 1 || lost === 0)) return null;
  return `data lost: ${formatSpan(lost)}${worst > lost ? `, at worst ${formatDuration(worst)}` : ''}`;
}

export const UNMEASURED = 'How long a restore takes here is not known: `proxwarden drill NAME` measures it.';

/** A note about containers whose restore time nobody has measured, neither theirs nor another's; null: all times are known. */
export function unmeasured(consequences: readonly Consequence[]): string | null {
  const returning = consequences.filter(({ event, action }) => event === 'node-dies' && action !== null);
  return returning.length === 0 || returning.some(({ back }) => back !== undefined) ? null : UNMEASURED;
}

function eventText(ones: readonly Consequence[], all: number): string {
  const nodes = [...new Set(ones.map((one) => one.node))];
  const node = nodes.length > 1 && nodes.length === all ? 'a node' : nodes.join(' or ');
  switch (ones[0]?.event) {
    case undefined:
      return '';
    case 'node-dies':
      return ones[0].isDown ? `${node} is down` : `${node} dies`;
    case 'service-dies':
      return 'a service dies';
    case 'node-cut-off':
      return `${node} is cut off`;
    case 'runner-cut-off':
      return 'this machine is cut off';
  }
}

/** The sentence for containers that differ only in the details that `alike` leaves out. */
function sentence(ones: readonly Consequence[], now: number): string {
  const [one] = ones;
  if (one === undefined) return '';
  const actions = ones.flatMap(({ action }) => action ?? []);
  const first = one.restarts ? 'restarted in place once; then ' : '';
  switch (one.outcome) {
    case 'automatic':
      return `${first}automatic: ${actionText(actions, now)}`;
    case 'by-hand':
      return `${first}waits for you, because ${reason(one)}: ${one.needsConfirmation ? 'confirm it' : 'type this'}, and ${actionText(actions, now)}`;
    case 'blocked':
      return `${first}blocked: ${reason(one)}`;
    case 'nothing':
      if (isLeftAlone(one.decision.verdict)) return `it stays off: ${one.decision.verdict.reason}`;
      // The failed checks differ between guests, and the doubt is the same for all.
      return `nothing is done: ${doubtOf(one) ?? one.decision.why}`;
  }
}

function doubtOf({ decision }: Consequence): string | undefined {
  return stoppingGate(decision) === undefined ? decision.verdict[INTERNAL]?.doubt : undefined;
}

/** The evidence of the gate that blocks. The text of a proof is long, so only the copy at its beginning is named. */
export function reason(one: Consequence): string {
  const { stuck, node } = one;
  if (stuck === null) return 'nothing can be done';
  // The last node gets quorum once somebody has dealt with the dead one.
  if (isLastOne(one) && one.outcome === 'by-hand') return `nothing proves ${node} off`;
  if (isLastOne(one))
    return `without ${node} the rest has no quorum, and without quorum nothing can be restored`;
  if (stuck.gate !== 'proof') return stuck.evidence;
  return isAboutAnother(one)
    ? (stuck[INTERNAL]?.unproven?.summary ?? stuck.evidence)
    : `nothing proves that ${node} is off`;
}

/** Whether an older copy on a healthy node blocks. */
function isAboutAnother({ stuck, cluster, node }: Consequence): boolean {
  const copy = stuck?.[INTERNAL]?.unproven?.copy;
  return stuck?.gate === 'proof' && (copy?.cluster !== cluster || copy.node !== node);
}

/** Whether the others have no quorum without the dead node, so that nobody can act. */
function isLastOne({ stuck, event }: Consequence): boolean {
  return event === 'node-dies' && stuck?.gate === 'quorum';
}

export function remedy(one: Consequence): string | null {
  // `fence confirm` only works if the inventory lists `manual` as a fence.
  if (one.stuck?.gate === 'proof' && !isAboutAnother(one))
    return `give ${one.node} a fence in the inventory: a smart plug, or \`manual\`, your word`;
  if (!isLastOne(one)) return one.stuck?.flip ?? null;
  if (one.offline.length > 0)
    return `bring ${listed(one.offline)} back now: with it the rest keeps the quorum`;
  if (one.voteAgain !== null) return `${one.voteAgain}: with the third vote the rest keeps the quorum`;
  return `bring ${one.node} back; a QDevice, set up before, keeps the quorum`;
}

function actionText(actions: readonly FailoverAction[], now: number): string {
  const [action] = actions;
  if (action === undefined) return 'nothing';
  const { fence, sourceAlive, retire, standby } = action;
  const targets = [
    ...new Set(actions.map(({ target, from }) => targetName(target, from.cluster))),
  ].toSorted();
  const to = [targets.slice(0, -1).join(', '), targets.at(-1)].filter(Boolean).join(' or ');
  const nodes = fence.map((key) => nodeAt(key).node);
  const off = nodes.length === 0 ? '' : `${nodes.join(' and ')} is powered off, `;
  if (sourceAlive) return `it is stopped, backed up, and moved to ${to}`;
  const ages = new Set(
    actions.map((one) => (one.backupAt === null ? '' : `of ${formatAgo(one.backupAt, now)}`)),
  );
  const age = ages.size > 1 ? null : [...ages].join('');
  const risk = retire === 'risk-accepted' ? '; the original may start when its node returns' : '';
  if (standby !== undefined)
    return `${off}the standby ${actions.length > 1 ? 'of each ' : ''}on ${to} is started, with the data ${age ?? 'of its newest backup'}${risk}`;
  const what = age === null ? 'the newest backup of each' : `the backup ${age}`.trimEnd();
  return `${off}${what} is restored on ${to}${risk}`;
}

/** Describes a node that is cut off, and goes on running. The outcome depends on whether its services still answer this machine. */
function cutOff(one: Consequence, all: readonly Consequence[]): string {
  const dead = all.find((c) => c.event === 'node-dies' && c.container === one.container);
  const first =
    one.outcome === 'nothing' && one.decision.verdict.kind === 'healthy'
      ? `nothing while its ${one.askedByApi ? 'API answers' : 'services answer this machine'}; after that `
      : `${sentence([one], 0)}; when its services are silent, `;
  if (dead === undefined) return `${first}nobody knows`;
  const same = `${first}the same as if it had died`;
  if (dead.twoCopies)
    return `${same}, while it runs on: two copies until the link is mended (proof: offline-accepted takes that risk)`;
  if (dead.outcome === 'automatic') return `${same}: it is really powered off before the copy starts`;
  if (dead.needsConfirmation) return `${same}, but it runs on: power it off before you confirm`;
  return same;
}

/** `columns`: Infinity means that no line is broken. */
export function outcomeTable(rows: readonly Outcome[], columns: number): string {
  const header = ['WHEN', wordFor(rows).toUpperCase(), 'THEN'] as const;
  const width = (cells: readonly string[], most: number): number =>
    Math.min(Math.max(...cells.map((c) => c.length)), most);
  const first = width([header[0], ...rows.map((r) => r.event)], columns < 100 ? 14 : 24);
  const second = width([header[1], ...rows.map((r) => r.containers.join(', '))], columns < 100 ? 14 : 28);
  const rest = Math.max(columns - first - second - 4, 30);
  const lines = [line([header[0]], [header[1]], [header[2]], first, second)];
  let before = '';
  for (const row of rows) {
    const event = row.event === before ? [''] : fill(row.event, first, '');
    before = row.event;
    const then = [
      ...fill(row.text, rest, ''),
      ...(row.back === null ? [] : [row.back]),
      ...(row.loss === null ? [] : [row.loss]),
      ...row.commands.map((command) => `$ ${command}`),
      ...(row.remedy === null ? [] : hanging(`→ ${row.remedy}`, rest, '')),
    ];
    lines.push(line(event, fill(row.containers.join(', '), second, ''), then, first, second));
  }
  return lines.join('\n');
}

function line(
  one: readonly string[],
  two: readonly string[],
  three: readonly string[],
  first: number,
  second: number,
): string {
  const height = Math.max(one.length, two.length, three.length);
  return Array.from({ length: height }, (_, i) =>
    `${(one[i] ?? '').padEnd(first)}  ${(two[i] ?? '').padEnd(second)}  ${three[i] ?? ''}`.trimEnd(),
  ).join('\n');
}
