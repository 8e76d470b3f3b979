/** Judges whether a message says each thing once, and names its cause. Pure. */

import { HOUR_MS, MINUTE_MS } from '../../../../lib/util/units.ts';
import { isAlarm, labelOf, openAlarms } from './conditions.ts';
import { delayOf, figuresIn, guestsIn, sectionsOf, type Section } from './headlines.ts';
import {
  between,
  has,
  isOnlyOutage,
  LAG_MS,
  nodeOf,
  notifications,
  TICK_MS,
  type Found,
  type Told,
  type Trace,
} from './trace.ts';

function repeatsIn(all: readonly string[]): string[] {
  return [...new Set(all.filter((one, index) => all.indexOf(one) !== index))];
}

/** The figures, each with its guest, and the clauses of four words or more. */
function factsIn(section: Section): string[] {
  const figures = figuresIn(section, ['its guests']).flatMap(({ kind, guests }) =>
    guests.map((guest) => `the ${kind === 'backup age' ? 'predicted loss' : kind} of ${guest}`),
  );
  const clauses = [section.headline, ...section.lines]
    .flatMap((line) => line.replaceAll(/`[^`]*`/g, '.').split(/[.;:] |[().]$|[()]/))
    .map((clause) => clause.trim().toLowerCase())
    // Two guests may have the same duration.
    .filter((clause) => clause.split(' ').length >= 4 && !/^\d+ \w+ \d+ \w+$/.test(clause));
  return [...figures, ...clauses];
}

/** No message states a fact twice. */
export function* restated(trace: Trace): Found {
  for (const told of notifications(trace)) {
    const sections = sectionsOf(told);
    const headlines = sections
      .map(({ headline }) => headline)
      .filter((one) => told.text.includes(`→ ${one}:`));
    for (const fact of [
      ...sections.flatMap((section) => repeatsIn(factsIn(section))),
      ...headlines.filter((one) => told.text.includes(` ${one}\n`)),
    ])
      yield [told.at, fact];
  }
}

type Fault = readonly [what: string, isIn: (told: Told, trace: Trace) => boolean];

function* found(trace: Trace, faults: readonly Fault[]): Found {
  for (const told of notifications(trace))
    for (const [what, isIn] of faults) if (isIn(told, trace)) yield [told.at, what];
}

const SUPERFLUOUS: readonly Fault[] = [
  [
    'it is called late',
    (told, trace) => {
      const truths = between(trace, told.at - delayOf(told), told.at);
      const isSkipped = truths.length < delayOf(told) / TICK_MS / 2;
      const hasCause =
        isSkipped || truths.some((truth) => has(truth, 'channel cut off down state outbox timer disk'));
      return (
        /was delayed|before this message/.test(told.text) && (delayOf(told) <= 5 * MINUTE_MS || !hasCause)
      );
    },
  ],
  [
    'a step that was overtaken',
    (told) =>
      delayOf(told) > 0 && /Earlier: .*(being failed over|was cancelled)/.test(told.text.replace(/.*/, '')),
  ],
  [
    'the end of a warning that was never sent',
    ({ at, items }, trace) =>
      items.some(
        (item) =>
          item.state === 'past' &&
          /^(low-space|daily-check|no-spare-vote)$/.test(item.condition) &&
          items.some((other) => other.state === 'resolved' && labelOf(other) === labelOf(item)) &&
          !openAlarms(trace, at - 1).some((alarm) => labelOf(alarm) === labelOf(item)),
      ),
  ],
  [
    'the failures of several endpoints',
    ({ text }) => /:8006.*:8006|last log line/.test(text.replace(/add to api\.endpoints: .*/, '')),
  ],
  [
    'an alarm about the outage that the owner has confirmed',
    ({ at, urgency, items, text }, trace) =>
      urgency === 'urgent' &&
      items.some((item) => item.condition === 'guest-down' && isAlarm(item)) &&
      /^.* down.*\n(Nothing to do|→ Run `proxwarden status`)/.test(text) &&
      trace.deeds.some(
        (deed) =>
          deed.step.kind === 'fail-over' &&
          deed.failure === undefined &&
          deed.at < at &&
          at < deed.at + 3 * MINUTE_MS &&
          isOnlyOutage(between(trace, deed.at, at)),
      ),
  ],
];

/** A message leaves out what is no news, or belongs in the log. */
export const superfluous = (trace: Trace): Found => found(trace, SUPERFLUOUS);

const VAGUE: readonly Fault[] = [
  ['a guest is not called one', ({ text }) => /down, with (?!its guest|\d+ guests)/.test(text)],
  [
    'the data loss has no figure',
    ({ at, text }, trace) =>
      text.includes('since the last backup') ||
      (text.includes('data loss of a failover is unknown') &&
        !between(trace, at - LAG_MS, at).some((truth) => has(truth, 'nas'))),
  ],
  [
    'the node whose API is dead is not named',
    ({ at, text }, trace) =>
      text.startsWith('ProxWarden cannot verify your') &&
      trace.nodes.some((node) =>
        between(trace, at - HOUR_MS, at).every(
          (truth) => has(truth, 'silent', node) && !has(truth, 'off cut', node),
        ),
      ),
  ],
  [
    'a guest of the failed node is not named',
    ({ at, text }, trace) => {
      const node = /^(pve\d) (is|was shut) down, with .*\n→/.exec(text)?.[1];
      const truths = between(trace, at - LAG_MS, at);
      return guestsIn(truths[0]?.troubles.join() ?? '').some(
        (guest) =>
          node !== undefined &&
          nodeOf(trace, guest, at) === node &&
          truths.every((truth) => has(truth, 'down', guest)) &&
          !guestsIn(text).includes(guest),
      );
    },
  ],
  [
    'a wrong check is called an outage',
    ({ at, text }, trace) =>
      /^\w+ is down\n[^]*never passed|^Resolved: \w+ is up\n[^]*Downtime/.test(text) &&
      guestsIn(text.split('\n')[0] ?? '').some((guest) => {
        const truths = between(trace, 0, at);
        return (
          truths.some((one) => has(one, 'entry', guest)) && !truths.some((one) => has(one, 'down', guest))
        );
      }),
  ],
  [
    'the first week omits an outage, or advises after one that it could not watch',
    ({ at, text }, trace) => {
      const alarms = notifications(trace).flatMap((told) => (told.at < at ? told.items : []));
      const had = (condition: string): boolean => alarms.some((item) => item.condition === condition);
      const isUnwatched =
        had('monitoring-impaired') && between(trace, 0, at).some((one) => has(one, 'quorum-lost'));
      return (
        text.includes('for a week') &&
        (((isUnwatched || had('guest-down')) && !text.includes('outage')) ||
          (isUnwatched && text.includes('--auto')))
      );
    },
  ],
  ['a failback begins with the cleanup', ({ text }) => /^.* back on .*\n→ .*cleanup/.test(text)],
];

/** A message names its subject and its cause, with figures. */
export const vague = (trace: Trace): Found => found(trace, VAGUE);
