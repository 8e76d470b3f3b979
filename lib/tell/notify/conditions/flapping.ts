/** While a guest is reported as failing repeatedly, only an outage that lasts is news. Pure. */

import { sentOf, type Need } from '../../../model/state/need.ts';
import type { State } from '../../../model/state/state.ts';
import { getOwn } from '../../../util/lists.ts';
import { MINUTE_MS } from '../../../util/units.ts';
import type { Alert, Notice } from '../facts/notices.ts';

/** Even outages of just this length cause less than the 250 messages a day that ntfy.sh accepts. */
const LASTING_MS = 15 * MINUTE_MS;

function flappingAlert({ needs }: State, guest: string): Need | undefined {
  const need = getOwn(needs, `again ${guest}`);
  return sentOf(need) === undefined ? undefined : need;
}

/** Whether the alert stands for this down or up. An outage that began before it is reported, and so is its end. */
export function isFlapping({ topic, container, about, at }: Notice, state: State): boolean {
  if (container === null || (topic !== 'down' && topic !== 'up') || about?.kind === 'still-down')
    return false;
  const alert = flappingAlert(state, container);
  const beganAt = topic === 'down' ? at : state.containers[container]?.outages?.at(-1)?.at;
  return alert !== undefined && beganAt !== undefined && beganAt > alert.since;
}

/** Holds the alerts about such a guest's outage until it has lasted, and then makes sure that there is one. */
export function withLastingOutages(alerts: readonly Alert[], state: State, now: number): Alert[] {
  const held = new Set<string>();
  const added: Alert[] = [];
  for (const [container, { down, downSince, verdict, streak }] of Object.entries(state.containers)) {
    if (!down || verdict?.kind !== 'unhealthy' || flappingAlert(state, container) === undefined) continue;
    const [key, own] = [`down ${container}`, `container ${container}`] as const;
    // The failure of its node is news at once.
    if (streak?.kind !== 'silent' && (downSince === null || now - downSince < LASTING_MS)) held.add(own);
    else if (
      sentOf(state.needs[own]) === undefined &&
      !alerts.some((each) => each.key === key || each.key === own)
    )
      added.push({ key, container, about: { kind: 'down' }, text: verdict.reason });
  }
  return [
    ...alerts.map((alert) => (held.has(alert.key) ? { ...alert, delayMs: Infinity } : alert)),
    ...added,
  ];
}
