import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InputError } from '../../lib/util/errors.ts';
import { registerSecret, redact } from '../../lib/util/redact.ts';
import {
  DURATION_PATTERN,
  formatAgo,
  formatDuration,
  formatSince,
  formatShortfall,
  formatSize,
  formatStamp,
  formatUntil,
  parseDuration,
  zoneOf,
} from '../../lib/util/units.ts';
import { fc } from '../seeded.ts';

test('parses durations', () => {
  const cases: readonly [string, number][] = [
    ['500ms', 500],
    ['90s', 90_000],
    ['15m', 900_000],
    ['24h', 86_400_000],
    ['7d', 604_800_000],
    ['1m30s', 90_000],
    ['1h0m0s', 3_600_000],
    ['1s500ms', 1500],
    ['1.5h', 5_400_000],
    ['0s', 0],
    ['007s', 7000],
  ];
  for (const [text, ms] of cases) assert.equal(parseDuration(text), ms, text);
});

test('refuses an invalid duration with an example', () => {
  for (const text of [
    '',
    '90',
    's',
    '1,5h',
    '1.h',
    '-5s',
    '1h30',
    '5 s',
    '5S',
    '1y',
    '99999d',
    '1constructor',
    '٣s',
    '1e3s',
  ]) {
    assert.throws(() => parseDuration(text), InputError, text);
  }
  assert.throws(() => parseDuration('90'), { hint: /90s/ });
});

test('formats durations with at most two units', () => {
  const cases: readonly [number, string][] = [
    [0, '0 s'],
    [0.4, '0 s'],
    [500, '500 ms'],
    [999.6, '1 s'],
    [1500, '1.5 s'],
    [9960, '10 s'],
    [59_400, '59 s'],
    [59_900, '1 min'],
    [90_000, '1 min 30 s'],
    [119_900, '2 min'],
    [3_599_900, '1 h'],
    [14_520_000, '4 h 2 min'],
    [86_399_999, '1 d'],
    [183_600_000, '2 d 3 h'],
    [-90_000, '-1 min 30 s'],
    [Number.NaN, 'unknown'],
    [Infinity, 'unknown'],
  ];
  for (const [ms, text] of cases) assert.equal(formatDuration(ms), text, String(ms));
});

test('a formatted duration never shows a full smaller unit', () => {
  fc.assert(
    fc.property(fc.integer({ min: 0, max: 10 ** 11 }), (ms) => {
      assert.doesNotMatch(formatDuration(ms), /\b60 s|\b60 min|\b24 h/);
    }),
  );
});

test('the pattern for editors accepts what parseDuration accepts', () => {
  const pattern = new RegExp(DURATION_PATTERN);
  fc.assert(
    fc.property(fc.nat(3000), fc.constantFrom('ms', 's', 'm', 'h', 'd', 'y', ''), (amount, unit) => {
      const text = `${amount}${unit}`;
      let parsed = true;
      try {
        parseDuration(text);
      } catch {
        parsed = false;
      }
      assert.equal(pattern.test(text), parsed, text);
    }),
  );
});

test('formats sizes with units', () => {
  assert.equal(formatSize(0), '0 B');
  assert.equal(formatSize(1023), '1023 B');
  assert.equal(formatSize(1024), '1 KiB');
  assert.equal(formatSize(1024 ** 2 - 1), '1 MiB');
  assert.equal(formatSize(1.5 * 1024 ** 3), '1.5 GiB');
  assert.equal(formatSize(120 * 1024 ** 3), '120 GiB');
  assert.equal(formatSize(2 ** 50), '1024 TiB');
  assert.equal(formatSize(-1024), '-1 KiB');
  assert.equal(formatSize(Number.NaN), 'unknown');
});

test('a missing amount is rounded up', () => {
  for (const [gib, shown] of [
    [2 ** -30, '1 B'],
    [0.3, '308 MiB'],
    [0.9999, '1 GiB'],
    [1.01, '1.1 GiB'],
    [99.91, '100 GiB'],
    [120.2, '121 GiB'],
    [1025, '1.1 TiB'],
  ] as const)
    assert.equal(formatShortfall(gib * 1024 ** 3), shown);
  for (let gib = 1; gib < 100; gib += 0.5) assert.equal(formatShortfall(gib * 1024 ** 3), `${gib} GiB`);
});

test('a registered secret is redacted in all its encodings, inside any text', () => {
  const secret = 'root@pam!cli=s3cr+t/v"lue zürich';
  registerSecret(secret);
  const url = `https://x/?q=${encodeURIComponent(secret)}&r=${new URLSearchParams({ r: secret }).toString().slice(2)}`;
  assert.equal(redact(`a ${secret} b`), 'a *** b');
  assert.equal(redact(url), 'https://x/?q=***&r=***');
  assert.equal(redact(JSON.stringify({ secret })), '{"secret":"***"}');
  assert.equal(redact(Buffer.from(secret).toString('base64')), '***');
  for (const user of ['', 'a', 'ab', 'abc']) {
    const basic = Buffer.from(`${user}:${secret}`).toString('base64');
    assert.ok(redact(basic).length < basic.length / 2, redact(basic));
  }
  assert.equal(redact('nothing of the kind'), 'nothing of the kind');
});

test('a secret that contains another one is redacted as a whole', () => {
  registerSecret('hunter2222');
  registerSecret('hunter2222-longer');
  assert.equal(redact('x hunter2222-longer y hunter2222'), 'x *** y ***');
});

test('empty and tiny values are not masked, so that output stays readable', () => {
  registerSecret('');
  registerSecret('ab');
  assert.equal(redact('about'), 'about');
});

test('formats a time in the local zone, with its age, and with the date unless it is today', (t) => {
  const zone = process.env['TZ'];
  t.after(() => (process.env['TZ'] = zone));
  process.env['TZ'] = 'Europe/Berlin';
  const now = Date.parse('2026-11-23T01:30:00Z');
  assert.equal(formatStamp(now), '2026-11-23 02:30:00');
  assert.deepEqual([zoneOf(now), zoneOf(now - 120 * 86_400_000)], ['UTC+1', 'UTC+2']);
  assert.equal(formatAgo(now - 12 * 60_000, now), '12 min ago (02:18)');
  assert.equal(formatAgo(now - 3 * 3_600_000, now), '3 h ago (2026-11-22 23:30)');
  assert.equal(formatAgo(now - 20_000, now), '20 s ago');
  // A clock that was set back.
  assert.equal(formatAgo(now + 20_000, now), 'just now');
  assert.equal(formatSince(now - 12 * 60_000, now), '12 min, since 02:18');
  assert.equal(formatUntil(now + 90 * 60_000, now), '1 h 30 min, until 04:00');
  assert.equal(formatUntil(now + 24 * 3_600_000, now), '1 d, until 2026-11-24 02:30');
  process.env['TZ'] = 'America/St_Johns';
  assert.equal(zoneOf(now), 'UTC-3:30');
  process.env['TZ'] = 'UTC';
  assert.equal(zoneOf(now), 'UTC');
});
