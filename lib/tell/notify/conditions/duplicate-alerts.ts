/** Alerts for protected guests whose MAC address another running guest has. Pure. */

import type { ReconcileFinding } from '../../../act/original/finding.ts';
import { joinAdvice } from '../../../util/advice.ts';
import { groupBy } from '../../../util/lists.ts';
import { type Alert } from '../facts/notices.ts';

export function duplicateAlerts(findings: readonly ReconcileFinding[]): Alert[] {
  const duplicates = findings.filter(({ isDuplicate }) => isDuplicate === true);
  return [...groupBy(duplicates, ({ container }) => container)].map(([container, all]) => ({
    key: `duplicate ${container}`,
    container,
    text: all.map(({ text }) => text).join('; '),
    next: joinAdvice(
      all.flatMap(({ next }) => next ?? []),
      ', and ',
    ),
    parts: all.flatMap(({ part }) => part ?? []),
    isAboutCopies: true,
    ...(all.some(({ isChoice }) => isChoice === true) ? { about: { kind: 'two-versions' } } : {}),
  }));
}
