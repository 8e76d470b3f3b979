/** Lists everything that waits for a person now, as `status` shows it: why, and what to do. Pure. */
import type { State } from '../model/state.ts';
import { oneLine } from '../text.ts';
import { isShown, whyOfError } from './notify/needs.ts';
import { details, headline, together, type Said, nextsOf, reasonsOf } from './together.ts';

/** `since`: epoch ms. */
export type Waiting = Said & { readonly since: number };

/** Present errors, and other needs from the last run. `busy`: containers with an operation under way; `only`: the requested ones. */
export function waitingOf(
  { containers, needs }: State,
  busy: ReadonlySet<string>,
  only?: ReadonlySet<string>,
): Waiting[] {
  const errors = Object.entries(containers).flatMap(([container, { error }]): Waiting[] =>
    error === null
      ? []
      : [{ since: error.at, container, title: `${container} needs you`, ...whyOfError(container, error) }],
  );
  const known = new Set(errors.map(({ container }) => container));
  // A need is kept until its container has been well for some runs, so that people are told only once of a service that comes
  // and goes.
  for (const [name, { down, verdict }] of Object.entries(containers))
    if (down && verdict?.kind === 'healthy') known.add(name);
  const others = Object.entries(needs).flatMap(([key, { since, container, title, text, next }]): Waiting[] =>
    isShown(key) && !known.has(container) && !isAcknowledged(containers, container, next)
      ? [{ since, container, title, text, ...(next === undefined ? {} : { next }) }]
      : [],
  );
  return [...errors, ...others].filter(
    ({ container }) => container === null || (!busy.has(container) && (only?.has(container) ?? true)),
  );
}

/** Whether somebody has typed the requested command, and no run has come since. */
function isAcknowledged(
  containers: State['containers'],
  container: string | null,
  next: string | undefined,
): boolean {
  return (
    container !== null &&
    containers[container]?.error === null &&
    next?.includes(`\`proxwarden ack ${container}\``) === true
  );
}

/** The texts on one line each: `dns needs you: … → …`. */
export function waitingTexts(waiting: readonly Waiting[]): string[] {
  return together(waiting).map((group) =>
    oneLine(`${headline(group)}: ${[reasonsOf(group).join('; '), ...nextsOf(group.all)].join(' → ')}`),
  );
}

/** The lines, with equal texts joined. */
export function waitingLines(waiting: readonly Waiting[]): string[] {
  return together(waiting).flatMap((group) => [
    `${headline(group)}:`,
    ...details(group).map((line) => `  ${oneLine(line)}`),
  ]);
}
