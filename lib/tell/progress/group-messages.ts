/** Merges messages about several guests into one line, however many failed with their node. Pure. */

import { getOwn, groupBy } from '../../util/lists.ts';
import { listed } from '../../util/text.ts';

export interface GuestMessage {
  readonly container: string | null;
  /** May start with the guest's name: `web is down`. */
  readonly title: string;
  readonly text: string;
  /** The operator's next step. */
  readonly next?: string | undefined;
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
  return [...reasonsOf(group), ...nextSteps(group.all).map((next) => `→ ${next}`)];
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

/** The next steps. `failover`, `failback` and `cleanup` take several names, so the guests share one command. */
export function nextSteps(all: readonly GuestMessage[]): string[] {
  const names = new Map<string, Set<string>>();
  for (const { container, next } of all) {
    if (next === undefined) continue;
    const common = next.replaceAll(
      /(`proxwarden (?:failover|failback|cleanup) )([^ `]+)/g,
      (whole, command: string, name: string) => (name === container ? `${command}…` : whole),
    );
    names.set(common, (names.get(common) ?? new Set()).add(container ?? ''));
  }
  const steps = [...names].map(([next, those]) =>
    next.replaceAll(/(`proxwarden \w+ )…/g, (_, command: string) => `${command}${[...those].join(' ')}`),
  );
  // A step that already names several guests is the same for each.
  return [...new Set(steps)];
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
