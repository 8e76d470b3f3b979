/** A refusal that names every obstacle. */

import { joinAdvice } from './advice.ts';
import type { ErrorDetails, ObstacleList } from './errors.ts';

/** The arguments of an error with any number of obstacles.  */
export function withObstacles(list: ObstacleList): [string, ErrorDetails] {
  const { heading, reasons, steps } = list;
  return [
    `${heading}: ${reasons.join('; ')}`,
    {
      hint: steps.length === 0 ? null : joinAdvice(steps, '; '),
      ...(reasons.length > 1 || steps.length > 1 ? { list } : {}),
    },
  ];
}
