/** Prints a trace for the reader of a failed test. */

import { since } from '../../../support/harness/log.ts';
import { labelOf } from './conditions.ts';
import { judge } from './rules.ts';
import type { Trace } from './trace.ts';

/** The violations among the events. Of the commands, only those with a violation are shown. */
export function timelineOf(trace: Trace): string {
  const { truths, told, deeds, errors } = trace;
  const violations = judge(trace);
  const entries = [
    ...truths
      .filter(({ troubles }, index) => troubles.join() !== truths[index - 1]?.troubles.join())
      .map(({ at, troubles }) => ({ at, text: `lab: ${troubles.join(', ') || 'all is well'}` })),
    ...told
      .filter(
        ({ via, at }) => via === 'phone' || violations.some((one) => one.at === at && one.text.includes(via)),
      )
      .map(({ at, via, urgency, text, items, buttons }) => ({
        at,
        text: `${via}, ${urgency}: ${text}\n[${[...items.map((item) => `${labelOf(item)} ${item.state}`), ...buttons].join(', ')}]`,
      })),
    ...deeds.map(({ at, step, failure = '' }) => ({
      at,
      text: `owner: ${step.command ?? JSON.stringify(step)} ${failure}`,
    })),
    ...violations.map(({ at, rule, text }) => ({ at, text: `VIOLATION ${rule}: ${text}` })),
  ];
  const lines = entries
    .toSorted((a, b) => a.at - b.at)
    .map(({ at, text }) => `${since(at)} ${text.replaceAll('\n', '\n    ')}`);
  return [...new Set(lines), ...errors].join('\n');
}
