/** Judges the words that the phone shows, which may contradict the `items` beside them. Pure. */

import { HOUR_MS, MINUTE_MS } from '../../../../lib/util/units.ts';
import { nodesAdvised } from '../../../support/harness/advice-rule.ts';
import { isAlarm, meaningOf, openAlarms } from './conditions.ts';
import { figuresIn, guestsIn, sectionsOf, type Figure } from './headlines.ts';
import { stepsIn } from './reading.ts';
import {
  ABSENT,
  between,
  has,
  isOnlyOutage,
  isSound,
  LAG_MS,
  nameOf,
  nodeOf,
  notifications,
  TICK_MS,
  type Found,
  type Item,
  type Told,
  type Trace,
  type Truth,
} from './trace.ts';

/** A lock screen shows no more. */
const TITLE_MAX = 50;
const NO_ACTION = /^Nothing to do\./;

/** The title fits a lock screen, and the first line says what to do. A question's answers are its buttons. */
export function* shape(trace: Trace): Found {
  for (const { at, text, urgency, buttons, items } of notifications(trace)) {
    const [title = '', first = ''] = text.split('\n');
    if (title.length > TITLE_MAX) yield [at, `the title has ${title.length} characters`];
    if (title.endsWith('…') && !text.includes(`\n${title.slice(0, -1)} `)) yield [at, 'the title is cut'];
    const isQuestion = title.endsWith('?') && buttons.length > 0;
    if (urgency !== 'info' && !isQuestion && !first.startsWith('→ ') && !NO_ACTION.test(first))
      yield [at, 'the first line is no instruction'];
    if (/\b(the details|below)\b|^→ If it /.test(first)) yield [at, 'the first line does not stand alone'];
    if (urgency !== 'info' || !first.startsWith('Nothing to do')) continue;
    // An alarm that has been answered ends without another step.
    const nextAt = Math.min(trace.deeds.find((deed) => deed.at > at)?.at ?? Infinity, at + HOUR_MS);
    const open = openAlarms(trace, nextAt).filter((alarm) => openAlarms(trace, at).includes(alarm));
    const isAnnounced = ({ subject }: Item): boolean =>
      items.some((item) => item.condition === 'failover-started' && item.subject === subject);
    if (
      open.some(
        (alarm) => !isAnnounced(alarm) && meaningOf(alarm)?.isUrgent === true && alarm.remedies.length > 0,
      )
    )
      yield [at, 'nothing to do, while an alarm asks for an action'];
  }
}

/** `before`: all that was true until then. The groups of the pattern follow. */
type Claim = (truth: Truth, before: readonly Truth[], ...groups: string[]) => boolean;

const isDown = (truth: Truth, guests: string): boolean =>
  guestsIn(guests).every((guest) => has(truth, 'down entry', guest));

const CLAIMS: readonly (readonly [RegExp, Claim])[] = [
  [
    /(pve\d) (?:is down|is powered off|was shut down|ha[sd] no quorum|is unreachable)(.*)/,
    (truth, before, node = '', guests = '') =>
      has(truth, ABSENT, node) &&
      guestsIn(guests).every(
        (guest) => before.findLast(({ copies }) => copies?.[guest])?.copies?.[guest]?.node === node,
      ),
  ],
  [/working normally/, (truth) => !has(truth, `${ABSENT} silent`)],
  // The report of the first week must not pass over an outage.
  [/for a week/, (truth) => !has(truth, 'down')],
  [
    /works again, without (pve\d)/,
    (truth, _, node = '') => has(truth, ABSENT, node) && !has(truth, 'quorum-lost'),
  ],
  [/from (pve\d)\?/, (truth, _, node = '') => has(truth, ABSENT, node)],
  [
    /(pve\d) is back/,
    (truth, before, node = '') =>
      !has(truth, 'off cut', node) && before.some((one) => has(one, ABSENT, node)),
  ],
  [/(.*) (?:is|are) (?:still )?down/, (truth, _, guests = '') => isDown(truth, guests)],
  [
    /(.*) (?:(?:is|are) (?:up|back)|(?:has|have) moved)(?:.* (pve\d))?/,
    ({ copies }, _, guests = '', node) =>
      guestsIn(guests).every(
        (guest) => copies?.[guest] !== undefined && (node ?? copies[guest].node) === copies[guest].node,
      ),
  ],
];

/** A headline was true at its time, and names the node that its items name. */
export function* misleading(trace: Trace): Found {
  for (const told of notifications(trace))
    for (const { headline, since } of sectionsOf(told)) {
      const truths = between(trace, headline.startsWith('Earlier') ? 0 : since - LAG_MS, told.at + TICK_MS);
      const claims = CLAIMS.flatMap(([pattern, holds]) => {
        const groups = pattern.exec(headline)?.slice(1);
        return groups === undefined
          ? []
          : truths.some((truth) => holds(truth, between(trace, 0, truth.at), ...groups));
      });
      // An invalid inventory has the host that has found it as its subject.
      const nodes = told.items
        .filter(({ condition }) => condition !== 'inventory')
        .map(({ subject }) => nameOf(subject))
        .filter((name) => trace.nodes.includes(name));
      const named = headline.match(/pve\d/g) ?? [];
      const isStray = claims.length === 0 && nodes.length > 0 && named.some((node) => !nodes.includes(node));
      if (claims.includes(false) || isStray) yield [told.at, headline];
    }
}

/** No command is to be run on a node that is off, unless its step powers that node on first. */
export function* misdirected(trace: Trace): Found {
  for (const { at, text } of notifications(trace)) {
    const truths = between(trace, at - LAG_MS, at + TICK_MS);
    const isOff = (node: string): boolean =>
      truths.length > 0 && truths.every((one) => has(one, 'off', node));
    for (const line of text.split('\n')) {
      const [, except, host] =
        /^Run proxwarden on (?:(a node other than )|the host )?(.*)\.$/.exec(line) ?? [];
      const hosts = trace.nodes.filter((node) => host?.includes(node) === (except === undefined));
      const steps = line.trimStart().startsWith('→') ? nodesAdvised(line, new Map()) : [];
      for (const node of [...hosts, ...steps].filter(isOff))
        yield [at, `${node} is off, but the advice is: ${line}`];
    }
  }
}

/** By a sentence in the details: whether it can be true. `truths`: those of the time of which it speaks. */
const STATEMENTS: readonly (readonly [
  RegExp,
  (trace: Trace, truths: readonly Truth[], ...groups: string[]) => boolean,
])[] = [
  [
    /no node with quorum responds/,
    ({ nodes }, truths) =>
      truths.some(
        (truth) =>
          has(truth, 'token reads cut link') ||
          nodes.every((node) => !isSound(truth, node) || has(truth, 'no-quorum', node)),
      ),
  ],
  [
    /probably at the ProxWarden host/,
    (_, truths) => truths.some((truth) => has(truth, 'gateway entry broken')),
  ],
  [
    /No guest was failed over since ([\d-]+ [\d:]+)/,
    (trace, [truth], since = '') =>
      !notifications(trace).some(
        ({ at, items }) =>
          at >= Date.parse(`${since}Z`) &&
          at < (truth?.at ?? 0) &&
          items.some(({ condition }) => condition === 'failover-started'),
      ),
  ],
];

/** The reasons in a message are true, and it promises no failover from a node whose return it has reported. */
export function* unfounded(trace: Trace): Found {
  for (const told of notifications(trace)) {
    const { at, text } = told;
    for (const { headline, lines, since } of sectionsOf(told))
      for (const [pattern, holds] of headline.startsWith('Earlier') ? [] : STATEMENTS) {
        const groups = pattern.exec(lines.join())?.slice(1);
        if (groups !== undefined && !holds(trace, between(trace, since - LAG_MS, at + TICK_MS), ...groups))
          yield [at, pattern.source];
      }
    const recent = notifications(trace).filter((one) => one.at <= at && one.at >= at - LAG_MS);
    const isBack = (node = ''): boolean =>
      between(trace, at - TICK_MS, at).every((truth) => isSound(truth, node) && !has(truth, 'moving')) &&
      recent.some((one) => new RegExp(`${node} (is back|has restarted)`).test(one.text));
    const arrives = (guest: string): boolean =>
      trace.truths.some(
        (truth) =>
          truth.at > at &&
          truth.at < at + HOUR_MS &&
          (truth.copies?.[guest]?.node ?? nodeOf(trace, guest, at)) !== nodeOf(trace, guest, at),
      );
    for (const guest of guestsIn(/Still to come[^.]*/.exec(text)?.[0] ?? ''))
      if (isBack(nodeOf(trace, guest, at)) && !arrives(guest)) yield [at, `${guest} is not still to come`];
  }
}

/** By an advised command: what its message must say about its cost. */
const WARNINGS: readonly (readonly [RegExp, RegExp])[] = [
  // A planned move loses nothing, and so keeps no archive.
  [/^proxwarden cleanup .*--now/, /\b(lost|missing)\b|^(?![^]*archive)/],
  [/^proxwarden fence disarm/, /needs your confirmation/],
];

/** A command that deletes data or ends a protection comes with that warning. */
export function* unwarned(trace: Trace): Found {
  for (const { at, text } of notifications(trace))
    for (const { command = '' } of stepsIn(text))
      if (WARNINGS.some(([advised, warning]) => advised.test(command) && !warning.test(text)))
        yield [at, command];
}

interface Outage {
  /** The last truth in which the guest served. */
  readonly before: Truth;
  readonly from: number;
  readonly to: number;
}

function outagesOf({ truths }: Trace, guest: string): Outage[] {
  return truths.flatMap((truth, index) => {
    const before = truths[index - 1];
    if (before === undefined || has(before, 'down', guest) || !has(truth, 'down', guest)) return [];
    const to = truths.slice(index).find((later) => !has(later, 'down', guest))?.at ?? Infinity;
    return { before, from: truth.at, to };
  });
}

/** With these, the service cannot see when an outage begins or ends. */
const BLIND = 'token timer disk state record gateway inventory';

/** Null: the lab cannot tell. Otherwise the ranges in which a true figure lies. */
function rangesOf(
  trace: Trace,
  told: Told,
  kind: Figure['kind'],
  guest: string,
): (readonly [number, number])[] | null {
  const outages = outagesOf(trace, guest).filter(({ from }) => from <= told.at);
  const ended = outages.filter(({ to }) => to <= told.at + TICK_MS);
  const last =
    kind.startsWith('predicted') || kind.endsWith('age')
      ? outages.find(({ to }) => to > told.at)
      : ended.at(-1);
  if (last === undefined) return null;
  const during = between(trace, last.from, told.at);
  // A planned move loses nothing, and may be over between two truths.
  if (during.some((truth) => has(truth, `${BLIND} moving`))) return null;
  // A reminder counts from the outage, or from an earlier alert.
  if (kind === 'age')
    return during.some((truth) => has(truth, 'quorum-lost'))
      ? null
      : [[told.at - last.from - HOUR_MS, Infinity]];
  // A late message reports an earlier outage, and one with a short break counts as one. A downtime is
  // rounded up to whole minutes, on top of the time between the polls.
  if (kind === 'downtime')
    return ended.flatMap(({ from }) => ended.map(({ to }) => [to - from, to - from + MINUTE_MS] as const));
  if (kind === 'predicted wait') {
    const answer = trace.deeds.find(({ toldAt, step }) => toldAt === told.at && step.kind === 'fail-over');
    const truths = between(trace, told.at, last.to);
    const isUndisturbed =
      last.to < Infinity && (answer?.at ?? 0) < told.at + 5 * MINUTE_MS && isOnlyOutage(truths);
    return answer === undefined || !isUndisturbed
      ? null
      : [[(last.to - answer.at) / 1.5, (last.to - answer.at) * 1.5]];
  }
  const backupAt = last.before.copies?.[guest]?.backupAt;
  if (backupAt === undefined) return null;
  if (kind === 'backup age') return [[told.at - backupAt, told.at - backupAt]];
  // Without power, a guest writes no more.
  const isOff = has(during[0] ?? last.before, 'off', last.before.copies?.[guest]?.node);
  return [[last.from - backupAt, (isOff ? last.from : told.at) - backupAt]];
}

/** Whether a late message reports a planned move from before the guest's last outage, which has replaced no copy. */
function isEarlierMove(trace: Trace, { at, text }: Told, guest: string): boolean {
  const { before, to } = outagesOf(trace, guest).findLast(({ from }) => from <= at) ?? {};
  const after = trace.truths.find((truth) => truth.at === to)?.copies?.[guest];
  return (
    text.includes(`${guest} has moved`) && after !== undefined && after.vmid === before?.copies?.[guest]?.vmid
  );
}

/** No stated data loss is smaller than the lab's, and a failover's report states one. */
export const understated = (trace: Trace): Found => wrongFigures(trace, true);
/** Each other downtime, data loss and waiting time is the lab's. */
export const figures = (trace: Trace): Found => wrongFigures(trace, false);

function* wrongFigures(trace: Trace, ofSmallLoss: boolean): Found {
  for (const told of notifications(trace)) {
    const subjects = guestsIn(told.items.map(({ subject }) => subject).join() || told.text);
    const all = sectionsOf(told).flatMap((section) => figuresIn(section, subjects));
    for (const { kind, ms, guests } of all) {
      const ranges = guests.map((guest) => rangesOf(trace, told, kind, guest));
      // Days are rounded to hours.
      const slackMs = Math.max(LAG_MS, ms / 40);
      const fits = (own: (typeof ranges)[number]): boolean =>
        own?.some(([least, most]) => ms >= least - slackMs && ms <= most + slackMs) ?? true;
      const isSmallLoss =
        /loss|backup age/.test(kind) && ranges.some((own) => own?.every(([least]) => ms < least));
      if (ranges.length > 0 && !ranges.some(fits) && isSmallLoss === ofSmallLoss)
        yield [told.at, `the ${kind} of ${guests.join(', ')} is not ${Math.round(ms / 1000)} s`];
    }
    const hasFailedOver = told.items.some(
      ({ condition, subject }) =>
        condition === 'failover-done' &&
        !isEarlierMove(trace, told, subject ?? '') &&
        rangesOf(trace, told, 'loss', subject ?? '') !== null,
    );
    if (ofSmallLoss && hasFailedOver && !told.items.some(isAlarm) && !all.some(({ kind }) => kind === 'loss'))
      yield [told.at, 'the data loss is not stated'];
  }
}
