/** Tests the error policies, and that catch clauses use them. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { DeadlineError } from '../../lib/util/clock.ts';
import {
  BlockedError,
  FailedError,
  InputError,
  LockedError,
  DeferredError,
  PveError,
  rethrowIfResumable,
  rethrowUnlessExpected,
  rethrowUnlessRequestFailed,
  rethrowUnlessStepFailed,
  ReadOnlyStateError,
  StateError,
} from '../../lib/util/errors.ts';

type Policy = (error: unknown, signal: AbortSignal | undefined) => void;

const THROWN: Readonly<Record<string, unknown>> = {
  refused: new PveError('403', { outcome: 'refused', status: 403 }),
  unanswered: new PveError('timeout', { outcome: 'unknown' }),
  failed: new FailedError('failed'),
  blocked: new BlockedError('blocked'),
  input: new InputError('no such guest'),
  locked: new LockedError('lease lost'),
  readOnly: new ReadOnlyStateError('read-only state'),
  state: new StateError('disk full'),
  postponed: new DeferredError('no quorum'),
  deadline: new DeadlineError(1000),
  bug: new TypeError('undefined is not a function'),
  text: 'not an error',
};

/** The names of the errors for which the policy returns. Every other one must be rethrown as it is. */
function toleratedBy(policy: Policy, signal: AbortSignal | undefined): string[] {
  return Object.entries(THROWN).flatMap(([name, error]) => {
    try {
      policy(error, signal);
      return [name];
    } catch (rethrown) {
      assert.equal(rethrown, error);
      return [];
    }
  });
}

const REQUEST = ['refused', 'unanswered'];
const STEP = [...REQUEST, 'failed', 'blocked', 'input'];
const POLICIES: readonly (readonly [Policy, readonly string[]])[] = [
  [rethrowUnlessRequestFailed, REQUEST],
  [rethrowUnlessStepFailed, STEP],
  [rethrowUnlessExpected, [...STEP, 'locked', 'readOnly', 'state', 'postponed']],
  [rethrowIfResumable, [...STEP, 'deadline', 'bug', 'text']],
];
for (const [policy, tolerated] of POLICIES) {
  test(`${policy.name} tolerates only: ${tolerated.join(', ')}`, () => {
    assert.deepEqual(toleratedBy(policy, undefined), tolerated);
    assert.deepEqual(toleratedBy(policy, new AbortController().signal), tolerated);
  });

  test(`${policy.name} rethrows everything after an interruption`, () => {
    assert.deepEqual(toleratedBy(policy, AbortSignal.abort()), []);
  });
}

/** The `if` statements that spell out a policy, in place of calling it. */
function spelledOut(source: string): string[] {
  const statements = source.replaceAll(/\s+/g, ' ').match(/\bif \([^;{}]*;/g) ?? [];
  return statements.filter(
    (statement) =>
      /^if \(isResumable\([^)]*\)\) throw /.test(statement) ||
      // This form mistakes an interruption for a failed request.
      /^if \(!?\(?\w+ instanceof PveError\)?\) (throw|return)\b(?! error\.)/.test(statement) ||
      (/\) throw [\w.]+;$/.test(statement) &&
        /!\([\w.]+ instanceof (?!Error\b)/.test(statement) &&
        /\|\|/.test(statement) &&
        /\.aborted|isResumable\(/.test(statement)),
  );
}

test('the check of the sources finds spelled-out policies, and allows specific conditions', () => {
  const spelled = [
    'if (!(error instanceof PveError)) throw error;',
    'if (error instanceof PveError) return null;',
    'if (signal.aborted || !(error instanceof PveError))\n  throw error;',
    'if (!(error instanceof ProxwardenError) || isResumable(error, context)) throw error;',
    'if (isResumable(error, context)) throw error;',
  ];
  const specific = [
    "if (!(error instanceof PveError) || error.outcome !== 'refused') throw error;",
    'if (!(error instanceof StateError)) throw error;',
  ];
  assert.equal(spelledOut(spelled.join('\n')).length, spelled.length);
  assert.deepEqual(spelledOut(specific.join('\n')), []);
});

test('catch clauses call a policy of lib/util/errors.ts and do not spell one out', () => {
  const found = ['lib', 'scripts']
    .flatMap((dir) => readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((file) => join(dir, file)))
    .filter((file) => file.endsWith('.ts') && file !== 'lib/util/errors.ts')
    .flatMap((file) => spelledOut(readFileSync(file, 'utf8')).map((statement) => `${file}: ${statement}`));
  assert.deepEqual(found, []);
});
