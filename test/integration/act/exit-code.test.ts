import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RunResult } from '../../../lib/act/check-and-failover.ts';
import { exitCodeOf } from '../../../lib/act/exit-code.ts';
import { EXIT } from '../../../lib/util/errors.ts';
import { world } from '../../support/decide/world.ts';

test('the exit code depends on the kind of a problem, not on its text', () => {
  const { observation, state } = world();
  const code = (kind: 'sight' | 'fault', text: string): number => {
    const result: RunResult = {
      observation,
      state,
      problems: [{ kind, text }],
      decisions: [],
      outcomes: [],
      findings: [],
    };
    return exitCodeOf(result);
  };
  assert.equal(code('sight', 'home: no endpoint has quorum'), EXIT.inconclusive);
  assert.equal(code('fault', 'cluster home: its journal can’t be read'), EXIT.failed);
});
