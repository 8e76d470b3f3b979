/** Joins messages about several containers into one line, however many have died with their node. Pure. */
import { listed } from '../text.ts';

/** A message about a container. */
export interface Said {
  readonly container: string | null;
  /** The title begins with the container's name: `web is down`, `web: failover started`. */
  readonly title: string;
  readonly text: string;
  /** The next step for a person. */
  readonly next?: string | undefined;
}

export interface Together<T extends Said> {
  /** The names: `dns and web`; null: the message is about no container. */
  readonly subject: string | null;
  /** The rest of the title, in the form for one container. */
  readonly said: string;
  readonly all: readonly T[];
}

/** Groups messages whose titles only differ in the container, in the order in which the groups begin. */
export function together<T extends Said>(all: readonly T[]): Together<T>[] {
  const groups = new Map<string, T[]>();
  for (const one of all) {
    const said = saidOf(one);
    const key = `${said === one.title ? '' : '-'}${said}`;
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const said = saidOf(first);
    const names = [...new Set(group.map(({ container }) => container ?? ''))];
    const subject = said === first.title ? null : listed(names);
    return [{ subject, said: names.length > 1 ? ofMany(said) : said, all: group }];
  });
}

/** The common title: `dns and web are down`. */
export function headline({ subject, said }: Pick<Together<Said>, 'subject' | 'said'>): string {
  return `${subject ?? ''}${said}`;
}

/** The reasons, followed by the next steps. */
export function details(group: Group): string[] {
  return [...reasonsOf(group), ...nextsOf(group.all).map((next) => `→ ${next}`)];
}

type Group = Pick<Together<Said>, 'all'> & Partial<Together<Said>>;

/** The reasons, for each guest if they differ. */
export function reasonsOf({ all, subject }: Group): string[] {
  // A title about a node does not name the guests.
  const areNamed = subject !== null || all.every(({ container }) => container === null);
  const whys = new Map<string, string[]>();
  for (const { text, container } of all)
    if (text !== '') whys.set(text, [...(whys.get(text) ?? []), container ?? '']);
  return [...whys].map(([text, names]) =>
    (whys.size === 1 && areNamed) || names.some((name) => text.startsWith(`${name} `))
      ? text
      : `${listed(names)}: ${text}`,
  );
}

const FAILOVER = '`proxwarden failover ';
/** Stands for the names of the containers in a common command. */
const NAMES = `${FAILOVER}…`;

/** The next steps. `failover` takes several names, so the containers share one command. */
export function nextsOf(all: readonly Said[]): string[] {
  const names = new Map<string, Set<string>>();
  for (const { container, next } of all) {
    if (next === undefined) continue;
    const own = `${FAILOVER}${container ?? ''}`;
    const common = next.replaceAll(`${own}\``, `${NAMES}\``).replaceAll(`${own} `, `${NAMES} `);
    names.set(common, (names.get(common) ?? new Set()).add(container ?? ''));
  }
  return [...names].map(([next, those]) => next.replaceAll(NAMES, `${FAILOVER}${[...those].join(' ')}`));
}

function saidOf({ container, title }: Said): string {
  const rest = container !== null && title.startsWith(container) ? title.slice(container.length) : '';
  return /^[ :]/.test(rest) ? rest : title;
}

function ofMany(said: string): string {
  return said.replace(/^ (is|needs|has)\b/, (_, verb: string) =>
    verb === 'is' ? ' are' : verb === 'has' ? ' have' : ' need',
  );
}
