/** The one list of predictions in a report: the failure of each node, then the other scenarios. Pure. */

import { INTERNAL } from '../../../model/internal.ts';
import { auditCells, offTexts, type AuditProblem } from '../../doctor/tell/audit/phrases.ts';
import type { Report } from './model.ts';

export const HYPOTHETICAL = 'Hypothetical: none of this has happened.';

interface Prediction {
  readonly scenario: string;
  readonly results: readonly AuditProblem[];
}

export function predictionsOf({ audit, [INTERNAL]: { scenarios } }: Report): Prediction[] {
  const stopped = offTexts(audit).map(withoutAdvice);
  return [
    ...auditCells(audit, { isDown: false }).map(({ node, what, troubles }) => ({
      scenario: `${node} fails`,
      results: [withoutAdvice(what), ...troubles],
    })),
    ...(stopped.length === 0 ? [] : [{ scenario: 'the node of a stopped guest fails', results: stopped }]),
    ...scenarios.map(({ event, containers, text, back, remedy, commands }) => ({
      scenario: `${event} (guests: ${containers.join(', ')})`,
      results: [{ text: back === null ? text : `${text}; ${back}`, remedy, commands }],
    })),
  ];
}

function withoutAdvice(text: string): AuditProblem {
  return { text, remedy: null, commands: [] };
}
