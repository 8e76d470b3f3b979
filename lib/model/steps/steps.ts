/** Builds the steps for a node's shell, and says where and when a step applies. Pure. */

import { commandOf, type Advice, type Harm, type Step } from '../../util/advice.ts';
import { HARMS } from '../../util/step.ts';
import { shellWord } from '../../util/text.ts';
import { guestCommand, type GuestRef } from '../cluster/guest-kind.ts';

export function shellStep(line: string, harm: Harm): Step {
  return { harm, line };
}

/** A start is harmless only for the current copy, and a reboot only for a guest that is down. */
const GUEST_VERBS = {
  config: 'none',
  resize: 'none',
  resume: 'none',
  start: 'none',
  reboot: 'none',
  unlock: 'none',
  migrate: 'stop-guest',
  shutdown: 'stop-guest',
  stop: 'stop-guest',
  set: 'accept-risk',
  destroy: 'lose-data',
  rollback: 'lose-data',
  'disk move': 'none',
} as const satisfies Record<string, Harm>;

/** The `pct` or `qm` command for a guest. */
export function guestStep(guest: GuestRef, verb: keyof typeof GUEST_VERBS, options?: string): Step {
  return shellStep(guestCommand(guest, verb, options), GUEST_VERBS[verb]);
}

/** Deletes a disk or a backup. */
export function freeStep(volid: string): Step {
  return shellStep(`pvesm free ${shellWord(volid)}`, 'lose-data');
}

/** One line that has the worst harm of its steps. */
export function chained(steps: readonly Step[], separator: ' && ' | '; ' = ' && '): Step {
  const worst = HARMS.findLast((harm) => steps.some((step) => step.harm === harm));
  return shellStep(steps.map(commandOf).join(separator), worst ?? 'none');
}

/** The step, followed by `on NODE`. */
export function onNode(nodes: string | readonly string[], step: Step): Step {
  return { ...step, runOn: { nodes: [nodes].flat(), isShown: true } };
}

/** The step for a node that the sentence names elsewhere. */
export function forNode(node: string, step: Step): Step {
  return { ...step, runOn: { nodes: [node], isShown: false } };
}

/** For a step that is harmless elsewhere. */
export function withHarm(harm: Harm, step: Step): Step {
  return { ...step, harm };
}

/** `run STEP`, without any condition. Other words before it give it one. */
export function toRun(step: Step): Advice {
  return { textAndSteps: ['run ', { ...step, isUnconditional: true }] };
}
