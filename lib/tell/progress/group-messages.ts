/** Merges messages about several guests into one line, however many failed with their node. Pure. */

import { takesSeveral } from '../../model/steps/actions.ts';
import {
  advice,
  distinctAdvice,
  joinAdvice,
  listedAdvice,
  mapAdvice,
  partsOf,
  textOf,
  type Advice,
} from '../../util/advice.ts';
import { getOwn, groupBy } from '../../util/lists.ts';
import { listed } from '../../util/text.ts';

export interface GuestMessage {
  readonly container: string | null;
  /** May start with the guest's name: `web is down`. */
  readonly title: string;
  readonly text: string;
  /** The operator's next step. */
  readonly next?: Advice | undefined;
}

export interface MessageGroup<T extends GuestMessage> {
  /** The title up to the guests' names, `dns and web`; null if the message is not about a guest. */
  readonly subject: string | null;
  /** The rest of the title, in the singular. */
  readonly rest: string;
  readonly all: readonly T[];
}

/** Groups messages whose titles differ only in the guest, in order of first appearance. */
export function groupMessages<T extends GuestMessage>(all: readonly T[]): MessageGroup<T>[] {
  return [...groupBy(all, predicateOf).values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const predicate = predicateOf(first);
    const names = [...new Set(group.map(({ container }) => container ?? ''))];
    const subject = predicate === first.title ? null : listed(names);
    return [{ subject, rest: names.length > 1 ? pluralize(predicate) : predicate, all: group }];
  });
}

/** The common title: `dns and web are down`. */
export function groupHeadline({
  subject,
  rest,
}: Pick<MessageGroup<GuestMessage>, 'subject' | 'rest'>): string {
  return `${subject ?? ''}${rest}`;
}

/** The reasons, followed by the next steps. */
export function groupDetails(group: Group): string[] {
  return [...reasonsOf(group), ...nextSteps(group.all).map((next) => `→ ${textOf(next)}`)];
}

type Group = Pick<MessageGroup<GuestMessage>, 'all'> & Partial<MessageGroup<GuestMessage>>;

/** Reasons that differ only in this beginning are the same. */
const OWN_LABEL = /^(CT|VM) \d+ (on \S+ )?was /;

/** The reasons, for each guest if they differ. */
export function reasonsOf({ all, subject }: Group): string[] {
  // A title about a node does not name the guests.
  const areNamed = subject !== null || all.every(({ container }) => container === null);
  const reasons = groupBy(
    all.filter(({ text }) => text !== ''),
    ({ text }) => text.replace(OWN_LABEL, 'they were '),
  );
  return [...reasons].map(([shared, group]) => {
    const names = group.map(({ container }) => container ?? '');
    const [first = shared, ...others] = new Set(group.map(({ text }) => text));
    const text = others.length === 0 ? first : shared;
    return (reasons.size === 1 && areNamed) ||
      names.some((name) => name === '' || text.startsWith(`${name} `))
      ? text
      : `${listed(names)}: ${text}`;
  });
}

/** The next steps. Guests whose advice differs only in their own names share the commands that take several. */
export function nextSteps(all: readonly GuestMessage[]): Advice[] {
  const advised = all.flatMap(({ container, next }) => (next === undefined ? [] : { container, next }));
  const naming = ({ container, next }: (typeof advised)[number], names: readonly string[]): Advice =>
    mapAdvice(next, {
      step: (step) =>
        'names' in step && step.names.join() === container && takesSeveral(step) ? { ...step, names } : step,
    });
  const joined = [...groupBy(advised, (each) => textOf(naming(each, ['*']))).values()].flatMap((same) => {
    const names = [...new Set(same.flatMap(({ container }) => container ?? []))];
    return same.slice(0, 1).map((first) => naming(first, names));
  });
  // A step that already names several guests is the same for each.
  return distinctAdvice(joined);
}

/** Joins the advice that differs only in its last command, as that for guests with different backups does. */
export function joinLastSteps(all: readonly Advice[]): Advice[] {
  const split = all.map((each) => {
    const [last] = partsOf(each).slice(-1);
    return typeof last === 'object' && 'action' in last
      ? { start: joinAdvice(partsOf(each).slice(0, -1), ''), last, each }
      : { start: each, last: '', each };
  });
  return [...groupBy(split, ({ start }) => textOf(start)).values()].flatMap((same) =>
    same
      .slice(0, 1)
      .map(({ start, each }) =>
        same.length === 1 ? each : advice`${start}${listedAdvice(same.map(({ last }) => last))}`,
      ),
  );
}

function predicateOf({ container, title }: GuestMessage): string {
  const rest = container !== null && title.startsWith(container) ? title.slice(container.length) : '';
  return /^[ :]/.test(rest) ? rest : title;
}

const PLURALS: Readonly<Record<string, string>> = {
  is: 'are',
  was: 'were',
  has: 'have',
  needs: 'need',
  requires: 'require',
};

function pluralize(predicate: string): string {
  return predicate.replace(/(?<=^ )\w+/, (verb) => getOwn(PLURALS, verb) ?? verb);
}
