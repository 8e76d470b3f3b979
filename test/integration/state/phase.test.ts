/** The phases of an operation. The scenario harness checks every journal write against the table of transitions. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Operation } from '../../../lib/model/operation.ts';
import * as phase from '../../../lib/model/phase.ts';
import { draftOperation, elsewhere } from '../../support/state/fixtures.ts';

const CAUSE = { kind: 'failed', cause: 'no response' } as const;
const COPY = { node: 'pve2', vmid: 1_000_101, epoch: 1 };

function operation(kind: Operation['kind']): Operation {
  return { ...draftOperation('op-1', 'web'), kind, lease: { ...elsewhere, heartbeatAt: 0 } };
}

function begin(op: Operation, name: string): void {
  op.steps.push({ name, status: 'started', startedAt: 0, endedAt: null, note: '', task: null });
}

type Name = keyof typeof phase.TRANSITIONS;
const APPLY: Record<Name, (op: Operation) => void> = {
  beginStop: (op) => begin(op, op.kind === 'restart' ? 'stop' : 'fence home/pve1'),
  beginRestore: (op) => begin(op, 'restore'),
  beginStartInPlace: (op) => begin(op, 'start'),
  markRestored: phase.markRestored,
  markCopyRemoved: phase.markCopyRemoved,
  requestStart: (op) => phase.requestStart(op, COPY),
  withdrawStart: phase.withdrawStart,
  markVerified: (op) => phase.markVerified(op, 5),
  failAttempt: (op) => phase.failAttempt(op, CAUSE),
  closeAttempt: (op) => phase.closeAttempt(op, COPY, { stays: true, next: 1 }),
  beginRollback: (op) => phase.beginRollback(op, CAUSE),
  endOperation: (op) => phase.endOperation(op, 'done', 9),
};

test('every path through the table leads to the phases that the table names, and reaches all of them', () => {
  const reached = new Set<phase.Phase>();
  const walk = (op: Operation, names: readonly string[], path: readonly string[]): void => {
    const before = phase.phaseOf(op);
    reached.add(before);
    for (const [name, apply] of Object.entries(APPLY)) {
      const table: Record<string, { from: readonly phase.Phase[]; to: readonly phase.Phase[] }> =
        phase.TRANSITIONS;
      const { from, to } = table[name] ?? assert.fail(name);
      if (!names.includes(name) || path.includes(name) || !from.includes(before)) continue;
      const next = structuredClone(op);
      apply(next);
      assert.ok(to.includes(phase.phaseOf(next)), `${[...path, name].join(', ')}: ${phase.phaseOf(next)}`);
      walk(next, names, [...path, name]);
    }
  };
  walk(
    operation('failover'),
    Object.keys(APPLY).filter((name) => name !== 'beginStartInPlace'),
    [],
  );
  walk(operation('restart'), ['beginStop', 'beginStartInPlace', 'markVerified', 'endOperation'], []);
  walk(operation('backup'), ['endOperation'], []);
  assert.deepEqual(reached, new Set([...phase.TRANSITIONS.endOperation.from, 'ended']));
});

test('a requested start is remembered after its attempt is closed, but not after it is withdrawn', () => {
  const after = (last: Name): boolean => {
    const op = operation('failover');
    APPLY.requestStart(op);
    APPLY[last](op);
    return phase.hasRequestedStart(op);
  };
  assert.deepEqual([after('closeAttempt'), after('withdrawStart')], [true, false]);
});

test('a rollback keeps its first cause', () => {
  const op = operation('failover');
  phase.beginRollback(op, CAUSE);
  phase.beginRollback(op, { kind: 'cancelled', cause: 'paused' });
  assert.deepEqual(op.data.undoing, CAUSE);
});

test('only the transitions assign the fields that define the phase', () => {
  const assignment =
    /\b(data\.(restored|startAsked|live|verifiedAt|failed|undoing)|op\.(status|endedAt|attempt)) (\?\?|\|\||\+)?= /;
  const writers = readdirSync('lib', { recursive: true, encoding: 'utf8' }).filter(
    (file) => file.endsWith('.ts') && assignment.test(readFileSync(join('lib', file), 'utf8')),
  );
  assert.deepEqual(writers, [join('model', 'phase.ts')]);
});
