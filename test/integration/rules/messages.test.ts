/** Each rule for the truth of messages rejects a trace, and accepts its corrected twin. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Item } from '../../../lib/model/items.ts';
import { MINUTE_MS } from '../../../lib/util/units.ts';
import { judge, type RULES } from '../../faults/random/told/rules.ts';
import type { Deed, Step, Told, Trace } from '../../faults/random/told/trace.ts';

/** `phases`: for how many minutes which troubles last. */
function trace(phases: [number, ...string[]][], told: Told[], deeds: Deed[] = []): Trace {
  const ticks = phases.flatMap(([minutes, ...troubles]) =>
    Array.from({ length: minutes * 6 }, () => troubles),
  );
  return {
    nodes: ['pve1', 'pve2'],
    truths: ticks.map((troubles, n) => ({ at: n * 10_000, troubles })),
    told,
    deeds,
    errors: [],
  };
}

function tell(minute: number, item: Partial<Item> = {}, more: Partial<Told> = {}): Told {
  const items: Item[] = [
    { condition: 'guest-down', subject: 'web', state: 'present', remedies: [], ...item },
  ];
  return { at: minute * MINUTE_MS, via: 'phone', urgency: 'urgent', text: '', buttons: [], items, ...more };
}

const outage = (...told: Told[]): Trace => trace([[10, 'down web', 'off pve1']], told);
const repaired = (told: Told[], deeds: Deed[] = []): Trace => trace([[10, 'down web'], [5]], told, deeds);
const unplug = (node: string): Step => ({ kind: 'power-off', subject: `home/${node}` });
const START: Step = { kind: 'run', command: 'pct start 101' };
const deed = (step: Step, failure?: string): Deed => ({
  at: 4 * MINUTE_MS,
  toldAt: 3 * MINUTE_MS,
  step,
  failure,
});

const TRACES: Record<keyof typeof RULES, Record<string, (isWrong: boolean) => Trace>> = {
  unjudged: {
    'a new condition': (isWrong) => outage(tell(3, isWrong ? { condition: 'on-fire' } : {})),
    'advice that is only text': (isWrong) =>
      outage(tell(3, { remedies: isWrong ? [] : [unplug('pve1')] }, { text: 'unplug pve1' })),
  },
  harm: {
    'unplugging a node that works': (isWrong) =>
      outage(tell(3, { remedies: [unplug(isWrong ? 'pve2' : 'pve1')] })),
    'stopping a guest that works': (isWrong) =>
      outage(tell(3, { remedies: [{ kind: 'run', command: `pct stop ${isWrong ? 102 : 101}` }] })),
    'weakening a safeguard': (isWrong) =>
      outage(
        tell(3),
        tell(4, {}, { via: 'doctor', text: isWrong ? 'set failover.returnRisk: accepted' : '' }),
      ),
  },
  untrue: {
    'an outdated alarm': (isWrong) =>
      trace([[3, 'down web'], [5]], [tell(6, { state: isWrong ? 'present' : 'past' })]),
    'a lasting outage that is called past': (isWrong) =>
      outage(tell(3, { state: isWrong ? 'past' : 'present' })),
  },
  futile: {
    'a dead end': (isWrong) =>
      repaired([tell(3)], [deed(START, `run \`pct ${isWrong ? 'start' : 'unlock'} 101\``)]),
    'obeying in vain': (isWrong) => trace([[10, 'down web'], [isWrong ? 0 : 1]], [tell(3)], [deed(START)]),
  },
  repeat: {
    'an alarm without news': (isWrong) => outage(tell(3), tell(8, { remedies: isWrong ? [] : [START] })),
    'a question after its answer': (isWrong) =>
      repaired(
        [tell(isWrong ? 5 : 3, {}, { buttons: ['Review failover'] })],
        [deed({ kind: 'fail-over', subject: 'pve1' })],
      ),
  },
  unresolved: {
    'an all-clear for another guest': (isWrong) =>
      trace(
        [[5, 'down web'], [70]],
        [tell(3), tell(6, { state: 'resolved', subject: isWrong ? 'db' : 'web' })],
      ),
  },
  silence: {
    'a late alarm': (isWrong) => outage(tell(isWrong ? 9 : 7)),
    'a day without a warning': (isWrong) =>
      trace([[27 * 60, 'full']], isWrong ? [] : [tell(24 * 60, { condition: 'low-space' })]),
  },
  disagree: {
    'a calm status during an alarm': (isWrong) =>
      outage(tell(3), tell(6, {}, { via: 'status', items: [], urgency: isWrong ? 'info' : 'warning' })),
    'a page that names no action': (isWrong) =>
      outage(tell(3), tell(6, {}, { via: 'page', text: `action required\n${isWrong ? '' : 'web is down'}` })),
  },
};

for (const [rule, traces] of Object.entries(TRACES))
  for (const [name, traceOf] of Object.entries(traces))
    test(`the rule "${rule}" rejects ${name}`, () => {
      assert.deepEqual(
        judge(traceOf(true)).map((found) => found.rule),
        [rule],
      );
      assert.deepEqual(judge(traceOf(false)), []);
    });
