import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STEP_LABELS, stepLabel } from '../../../lib/model/step-names.ts';
import { formatEvent } from '../../../lib/tell/progress/format.ts';
import { readList } from '../../support/harness/written.ts';
import { EVENTS } from './events.ts';

test('a step is displayed with its subject and its attempt', () => {
  assert.deepEqual(
    ['prove', 'restore', 'restore #2', 'clear away #1', 'fence pve1 #2', 'reboot pve1', 'constructor'].map(
      stepLabel,
    ),
    [
      'verify source is off',
      'restore',
      'restore (attempt 2)',
      'discard copy (attempt 1)',
      'fence pve1 (attempt 2)',
      'reboot pve1',
      'constructor',
    ],
  );
});

test('every label belongs to a step that journals contain', () => {
  const stored = new Set(readList().map(([line]) => line.replace(/^\w+: /, '').replace(/ #\*$/, '')));
  assert.deepEqual(
    [...STEP_LABELS.keys()].filter((name) => !stored.has(name)),
    [],
  );
});

test('logs display the label of a step', () => {
  for (const event of [
    { ...EVENTS['step-progress'], step: 'retire' },
    { ...EVENTS['step-done'], step: 'retire' },
    { ...EVENTS['step-failed'], step: 'retire' },
    { ...EVENTS['operation-resumed'], after: 'retire' },
  ])
    assert.match(formatEvent(event) ?? '', /disable autostart/);
});
