import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drillLines, drillsMarkdown, type DrillsInput } from '../../../../lib/features/report/tell/drills.ts';
import { containerOf, HOUR, NOW, TESTED } from '../../../support/decide/parts.ts';

const names = ['web', 'db', 'files', 'wiki', 'media'];
const passed = { ...TESTED, level: 'answers' as const, answerMs: 14_000 };
const INPUT: DrillsInput = {
  inventory: {
    guests: Object.fromEntries(
      names.map((name) => [name, containerOf({ name, mode: name === 'media' ? 'observe' : 'protect' })]),
    ),
  },
  drilled: {
    web: { last: passed, passed },
    db: { last: { ...TESTED, at: NOW - HOUR, failure: 'its | disk is <b>gone</b>' }, passed },
    wiki: { last: TESTED, passed: TESTED },
  },
  untested: { files: { at: NOW, why: 'its hookscript would run as root' } },
  now: NOW,
};

test('lists only protected guests, failed and untested ones first', () => {
  assert.deepEqual(
    drillLines(INPUT).map(({ container, result }) => `${container} ${result}`),
    ['db failed', 'files never tested', 'wiki starts', 'web proven'],
  );
});

test('the page shows the time, result and duration of each test restore, and the untested guests', () => {
  const text = drillsMarkdown(INPUT);
  assert.match(text, /^- passed their checks: \*\*1\*\* of 4 protected guests$/m);
  assert.match(
    text,
    /^- \*\*db\*\*: its \\\| disk is &lt;b>gone&lt;\/b> \(2026-11-22 11:00:00\)\. Last passed: 2026/m,
  );
  assert.match(text, /^- \*\*files\*\*: its hookscript would run as root \(/m);
  assert.match(
    text,
    /^\| web \| 2026-11-22 12:00:00 \| passed \| 31 s \| 3 s \| 14 s \| nas:backup\/x\.tar\.zst \(.*\) \| pve2 \| – \| op-1 \|$/m,
  );
});
