/** Invariant 18: one outage has one all-clear, and one return has one "back online", whichever host sends them. */

import { names, type Notification } from './silence-rule.ts';
import type { Stage } from './stage.ts';

const GOOD_NEWS = [
  /^Resolved: (.+) (?:is|are) up\b/,
  /^(.+) (?:is|are) up again\b/,
  /^(.+) is back online\b/,
];

/** The guests and nodes that a title reports as recovered. */
function recovered(title: string): string[] {
  const [list] = GOOD_NEWS.flatMap((pattern) => pattern.exec(title)?.[1] ?? []);
  return list?.split(/, | and /).filter((name) => !name.includes(' ')) ?? [];
}

export class AllClearRule {
  readonly #stage: Stage;
  /** Some steps empty the stage's list. */
  readonly #mails = new Set<Stage['mails'][number]>();
  /** What was really working after each change in the lab. */
  readonly #working: { readonly at: number; readonly all: readonly string[] }[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
    for (const lab of stage.labs.all) lab.onChange(() => this.observe());
  }

  /** Call this after each step. */
  observe(): void {
    const { labs, clock, mails } = this.#stage;
    const guests = labs.running().filter(({ services }) => services.every(({ up }) => up));
    const nodes = labs.all
      .flatMap((lab) => lab.nodeStatus())
      .filter(({ api, hung, network }) => api && !hung && network === 'up');
    const all = [...guests.map(({ hostname }) => hostname), ...nodes.map(({ name }) => name)];
    this.#working.push({ at: clock.now(), all });
    for (const mail of mails) this.#mails.add(mail);
  }

  /** Good news may be repeated after a real failure, or after another message about its subject. */
  violations(): string[] {
    const inbox = [...this.#mails].map(({ subject, ...mail }): Notification => ({
      ...mail,
      title: subject.replace(/^\[ProxWarden\] /, ''),
    }));
    return inbox.flatMap(({ at, title }, index) =>
      recovered(title).flatMap((name) => {
        const last = inbox.slice(0, index).findLast((each) => names(each.title, name));
        if (last === undefined || !recovered(last.title).includes(name)) return [];
        const hasFailed = this.#working.some(
          (seen) => seen.at >= last.at && seen.at <= at && !seen.all.includes(name),
        );
        return hasFailed ? [] : `18: "${title}" repeats "${last.title}"`;
      }),
    );
  }
}
