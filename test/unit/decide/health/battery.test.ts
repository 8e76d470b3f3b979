import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  updateOnBatteryTimes,
  withLastUpsState,
  type OnBatteryTimes,
} from '../../../../lib/decide/health/battery.ts';
import type { ProbeResult } from '../../../../lib/model/cluster/observation.ts';
import { MINUTE, NOW } from '../../../support/decide/parts.ts';

const UPS = 'ups home@10.0.0.9';
const said = (more: Partial<ProbeResult>): ProbeResult => ({
  probe: UPS,
  ok: true,
  answered: true,
  latencyMs: 1,
  reason: 'x',
  attempts: 1,
  ...more,
});
const battery = said({ onBattery: true, reason: 'on battery (OB)' });
const mains = said({ reason: 'on mains (OL)' });
const lost = said({ said: 'other', reason: 'the NUT server has no contact with the UPS (ERR DATA-STALE)' });
const silent = said({ ok: false, answered: false, reason: 'no response within 3 s' });

/** Returns the canary's state after each of these polls, a minute apart. */
function looks(...results: readonly ProbeResult[]): string {
  let kept: OnBatteryTimes | undefined;
  return results
    .map((result, index) => {
      const now = NOW + index * MINUTE;
      const canaries = withLastUpsState([result], kept, now);
      kept = updateOnBatteryTimes(canaries, kept, now);
      return canaries[0]?.onBattery === true ? 'b' : '-';
    })
    .join('');
}

test('a UPS that its server loses while on battery counts as on battery until it reports otherwise', () => {
  assert.equal(looks(mains, battery, lost, lost, mains, lost), '-bbb--');
  assert.equal(looks(lost, mains, lost), '---');
  assert.equal(looks(battery, silent, lost, battery), 'b-bb');
});

test('the last report of running on battery expires', () => {
  assert.match(looks(battery, ...Array<ProbeResult>(70).fill(lost)), /^b{60}-{11}$/);
  const [found] = withLastUpsState([lost], { [UPS]: NOW - 3 * MINUTE }, NOW);
  assert.equal(
    found?.reason,
    'on battery (last reported 3 min ago (11:57); now the NUT server has no contact with the UPS (ERR DATA-STALE))',
  );
});
