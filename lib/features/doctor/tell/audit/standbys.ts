/** Describes the standbys in an audit. Pure. */

import { groupBy } from '../../../../util/lists.ts';
import { listed } from '../../../../util/text.ts';
import { formatSpan } from '../../../../util/units.ts';
import type { StandbyPrediction } from '../../decide/predictions/consequence.ts';
import type { NodeAudit } from './model.ts';

/** A line for the guests whose standbys are in the same state. */
export function standbyTexts({ containers }: NodeAudit): string[] {
  const texts = containers.flatMap(({ container, standby }) =>
    standby === undefined ? [] : [{ container, text: stateText(standby) }],
  );
  return [...groupBy(texts, ({ text }) => text)].map(
    ([text, group]) => `${listed(group.map(({ container }) => container))}: ${text}`,
  );
}

function stateText({ lagMs, isUsed, isDependable }: StandbyPrediction): string {
  if (lagMs === null) return 'no standby is ready, so the backup would be restored';
  const state = `the standby is ${lagMs === 0 ? 'up to date' : `${formatSpan(lagMs)} behind the newest backup`}`;
  if (!isUsed) return `${state}, and would not be used`;
  return isDependable
    ? `${state}, and would be started`
    : `${state} now, but often too old, so the downtime includes a restore (see \`proxwarden doctor\`)`;
}
