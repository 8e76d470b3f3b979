import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bars, curve } from '../../../../lib/features/report/tell/charts.ts';

const paths = (svg: string): [string, string][] =>
  [...svg.matchAll(/<path (?:class="(\w+)" )?d="([^"]*)"/g)].map(([, kind = '', path = '']) => [kind, path]);

test('bars are higher for worse values, with one path per color', () => {
  const { text } = bars([null, 1, 0.995, 0.5, 1], 0.99, 'web: 2 of 5 days with an outage');
  assert.match(text, /aria-label="web: 2 of 5 days with an outage"\s+viewBox="0 0 19 24"/);
  assert.deepEqual(paths(text), [
    ['none', 'M1.5 24v-3'],
    ['ok', 'M5.5 24v-14M17.5 24v-14'],
    ['some', 'M9.5 24v-19'],
    ['bad', 'M13.5 24v-24'],
  ]);
});

test('a curve scales from zero to the highest value, with a gap for unknown values', () => {
  const { text } = curve([0, 10, null, 5], 'web: latency');
  assert.deepEqual(paths(text), [['', 'M1.5 23.0h0L5.5 1.0h0M13.5 12.0h0']]);
});
