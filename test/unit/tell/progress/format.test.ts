import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isTransition } from '../../../../lib/model/events.ts';
import { table } from '../../../../lib/tell/formats/tables.ts';
import { wrapText, wrapLines } from '../../../../lib/tell/formats/wrap.ts';
import { bar, explainDecision, formatEvent } from '../../../../lib/tell/progress/format.ts';
import { EVENTS, IDLE } from '../../../integration/tell/events.ts';
import { fc } from '../../../seeded.ts';
import { dueWorld, world } from '../../../support/decide/world.ts';

test('formats each event as one line', () => {
  const lines = Object.fromEntries(
    Object.values(EVENTS)
      .filter((e) => e.kind !== 'decision')
      .map((e) => [e.kind, formatEvent(e)]),
  );
  assert.deepEqual(lines, {
    note: 'warning: dns: look here',
    counted: 'dns: unhealthy (2 of 3 failures): refused',
    verdict: 'dns: healthy → unhealthy (refused)',
    availability: 'dns is down: no answer',
    'operation-started': 'dns: op-1 started',
    'operation-resumed': 'dns: op-1 resumed after the step "restore"',
    'step-started': null,
    'step-progress': 'dns: restore [##########----------]  50% 5 s',
    'step-done': 'dns: restore: restored',
    'step-failed': 'dns: restore failed: disk full',
    'operation-ended': 'dns: op-1 failed: disk full',
    answers: null,
    reconciled: 'dns: kept down',
    brake: 'dns: in maintenance',
  });
});

test('a failover is explained in full, anything else in one sentence', () => {
  assert.equal(formatEvent(EVENTS.decision), explainDecision(EVENTS.decision.decision).join('\n'));
  assert.match(formatEvent(IDLE) ?? '', /^dns: nothing to do: [^\n]+$/);
});

test('a blocked decision includes the fix in its sentence', () => {
  const decision = dueWorld()
    .entry('dns', { failover: { auto: false } })
    .decides();
  assert.equal(
    formatEvent({ kind: 'decision', decision, repeated: false }),
    'dns is blocked: automatic failover is off → set failover.auto: true, or run `proxwarden failover dns`',
  );
});

test('an explanation shows every precondition, which one failed, and the fix', () => {
  const lines = explainDecision(
    dueWorld()
      .entry('dns', { failover: { auto: false } })
      .decides(),
  );
  assert.match(lines[0] ?? '', /^dns: blocked$/);

  assert.match(lines[1] ?? '', /^ {2}health +unhealthy \(node pve1 is offline/);
  const failed = lines.findIndex((l) => l.startsWith('  FAIL  auto '));
  assert.ok(failed > 1);
  assert.match(lines[failed + 1] ?? '', /^ {8}to fix: set failover\.auto: true/);
  assert.ok(lines.some((l) => l.startsWith('  pass  error ')));
  const full = dueWorld()
    .but((w) => (w.view.storages = w.view.storages.filter((s) => s.node !== 'pve2')))
    .decides();
  assert.ok(
    explainDecision(full).some((l) => /^ {2}rejected {2}home\/pve2: storage local was not found/.test(l)),
  );
});

test('draws progress bars', () => {
  assert.deepEqual([0, 50, 100].map(bar), [
    `[${'-'.repeat(20)}]   0% `,
    `[${'#'.repeat(10)}${'-'.repeat(10)}]  50% `,
    `[${'#'.repeat(20)}] 100% `,
  ]);
  assert.equal(bar(null), '');
  fc.assert(
    fc.property(fc.double({ min: -50, max: 500, noNaN: true }), (p) => assert.match(bar(p), /^\[#*-*\] /)),
  );
});

test('the event log keeps transitions, but not single checks or steps', () => {
  const kept = Object.values(EVENTS).filter(isTransition);
  assert.deepEqual(kept.map((e) => e.kind).toSorted(), [
    'availability',
    'brake',
    'decision',
    'note',
    'operation-ended',
    'operation-resumed',
    'operation-started',
    'reconciled',
    'verdict',
  ]);
  assert.equal(isTransition(IDLE), false);
  assert.equal(isTransition({ ...EVENTS.decision, repeated: true }), false);
  assert.equal(isTransition({ ...EVENTS.note, level: 'info' }), false);
  const waiting = world().dies('pve1').failed('dns', 1).decides();
  assert.equal(isTransition({ kind: 'decision', decision: waiting, repeated: false }), false);
});

test('a table aligns its columns, has no trailing spaces, and cuts no word', () => {
  const text = table(
    ['NAME', 'V'],
    [
      ['a', 'one'],
      ['longer', ''],
    ],
  );
  assert.equal(text, 'NAME    V\na       one\nlonger');
  assert.equal(table(['A'], [['0123456789']], 5), 'A\n0123456789');
  assert.equal(table(['A', 'B'], [['x']]), 'A  B\nx');
});

test('a table that is too wide drops optional columns, then wraps its text or puts it below the row', () => {
  const long = 'a reason that takes more room than there is on this line';
  const rows = [['dns', 'op-20261122T201647-a1b2c3', '12 ms', long]];
  const at = (width: number): string[] =>
    table(['NAME', 'ID', 'TOOK', 'WHY'], rows, width, ['TOOK']).split('\n');
  assert.match(at(100)[1] ?? '', /12 ms {2}a reason .* line$/);
  assert.deepEqual(at(60), [
    'NAME  ID                         WHY',
    'dns   op-20261122T201647-a1b2c3  a reason that takes more',
    '                                 room than there is on this',
    '                                 line',
  ]);
  assert.deepEqual(at(40), [
    'NAME  ID                         TOOK',
    'dns   op-20261122T201647-a1b2c3  12 ms',
    '    a reason that takes more room than',
    '    there is on this line',
  ]);
});

test('wrapping loses no word, and respects the width where the words allow it', () => {
  const words = fc.array(fc.stringMatching(/^[a-z]{1,12}$/), { minLength: 1, maxLength: 30 });
  fc.assert(
    fc.property(words, fc.integer({ min: 20, max: 60 }), (list, columns) => {
      const text = `  ${list.join(' ')}`;
      for (const broken of [wrapLines(text, columns), wrapText(text, columns, '    ').join('\n')]) {
        assert.deepEqual(
          broken.split(/\s+/).filter((w) => w !== ''),
          list,
        );
        for (const line of broken.split('\n')) assert.ok(line.length <= columns, line);
      }
    }),
  );
});

test('wrapping leaves a short line unchanged, and does not cut a long word', () => {
  assert.equal(wrapLines('a   b\n  c', 40), 'a   b\n  c');
  assert.equal(wrapLines('x'.repeat(50), 20), 'x'.repeat(50));
});

test('a command stays on one line, so that it can be copied', () => {
  const text = '  → check the node, then run `proxwarden fence confirm pve1`';
  const broken = '  → check the node, then run\n      `proxwarden fence confirm pve1`';
  assert.equal(wrapLines(text, 50), broken);
  // On a terminal, a command that is too long is left for the terminal to wrap.
  assert.equal(
    wrapLines(text, 30, true),
    '  → check the node, then run\n      `proxwarden fence confirm pve1`',
  );
  assert.ok(
    wrapLines(text, 30)
      .split('\n')
      .every((line) => line.length <= 30),
  );
});
