/** A step as programs get it, in `remedies`. Pure. */

import { commandOf, stepsOf, type Advice, type Harm } from '../../util/advice.ts';

export interface Remedy {
  /** The harm. Without one: `run`, or `conditional` if the step has a condition. */
  readonly kind: Exclude<Harm, 'none'> | 'run' | 'conditional';
  readonly subject?: string;
  /** Absent: a manual step, such as pulling a power cord. */
  readonly command?: string;
  /** Absent: any ProxWarden host, or any node. */
  readonly runOn?: string;
  readonly ifFailed?: true;
}

export function remediesOf(given: Advice | null | undefined): Remedy[] {
  return stepsOf(given).flatMap((step) => {
    const { harm, subject, runOn, isUnconditional, ifFailed } = step;
    const remedy: Remedy = {
      kind: harm !== 'none' ? harm : isUnconditional === true ? 'run' : 'conditional',
      ...(subject === undefined ? {} : { subject }),
      ...('byHand' in step ? {} : { command: commandOf(step) }),
      ...(ifFailed === undefined ? {} : { ifFailed }),
    };
    return runOn?.nodes.map((node) => ({ ...remedy, runOn: node })) ?? remedy;
  });
}

/** Whether the advice is safe only beside its reasons. */
export function isHarmful(given: Advice | null | undefined): boolean {
  return stepsOf(given).some(({ harm }) => harm !== 'none');
}

/** The nodes that the advice acts against, and the owners of the safeguards that it removes. */
export function subjectsOf(given: Advice | null | undefined): string[] {
  return stepsOf(given).flatMap(({ subject }) => subject ?? []);
}
