import assert from 'node:assert/strict';
import { test } from 'node:test';
import { colorize, supportsColor } from '../../../../lib/cli/terminal/color.ts';

test('colors problem words in tables, preconditions and messages, but not healthy states or JSON', () => {
  assert.equal(colorize('dns  unhealthy  3/3'), 'dns  \u001B[31munhealthy\u001B[39m  3/3');
  assert.equal(colorize('  FAIL  quorum'), '  \u001B[31mFAIL\u001B[39m  quorum');
  assert.equal(colorize('warning: x'), '\u001B[33mwarning:\u001B[39m x');
  for (const text of ['dns  healthy  0/3', '{"verdict":"unhealthy"}', 'pass  quorum'])
    assert.equal(colorize(text), text);
});

test('uses colors only on a terminal, and respects NO_COLOR and TERM=dumb', () => {
  assert.deepEqual(
    [
      supportsColor({ isTTY: true }, {}),
      supportsColor({}, {}),
      supportsColor({ isTTY: true }, { NO_COLOR: '1' }),
      supportsColor({ isTTY: true }, { TERM: 'dumb' }),
    ],
    [true, false, false, false],
  );
});
