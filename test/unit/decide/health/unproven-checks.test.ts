import assert from 'node:assert/strict';
import { test } from 'node:test';
import { passedChecks, unprovenFailure } from '../../../../lib/decide/health/unproven-checks.ts';
import { containerOf, NOW, probeOf } from '../../../support/decide/parts.ts';

const guest = containerOf();
const [passing, failing] = [[probeOf('ok')], [probeOf('refused')]];
const NEW = { lastHealthyAt: null };

test('a check is unproven until it has passed once', () => {
  assert.equal(unprovenFailure(guest, undefined, failing), failing[0]);
  const failed = { ...NEW, passed: passedChecks(guest, NEW, failing) };
  assert.equal(unprovenFailure(guest, failed, failing), failing[0]);
  const passed = { ...NEW, passed: passedChecks(guest, failed, passing) };
  assert.equal(unprovenFailure(guest, passed, failing), null);
  assert.deepEqual(passedChecks(guest, passed, failing), passed.passed);
});

test('after an upgrade, the checks of a guest that has been healthy count as passed, until one is edited', () => {
  const earlier = { lastHealthyAt: NOW };
  assert.equal(unprovenFailure(guest, earlier, failing), null);
  const upgraded = { ...earlier, passed: passedChecks(guest, earlier, failing) };
  assert.equal(unprovenFailure(guest, upgraded, failing), null);
  const edited = { ...guest, checks: guest.checks.map((check) => ({ ...check, timeoutMs: 1 })) };
  assert.equal(unprovenFailure(edited, upgraded, failing), failing[0]);
});
