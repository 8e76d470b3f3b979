import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  composeDescription,
  isShortened,
  formatLineage,
  lineageMatchesGuest,
  parseLineage,
  withoutLineage,
  type Lineage,
} from '../../../lib/model/copies/lineage.ts';
import { hasUnprintable, isReserved } from '../../../lib/util/text.ts';
import { fc } from '../../seeded.ts';
import { lineOf } from '../../support/decide/parts.ts';

const volid = fc
  .string({ unit: 'grapheme', maxLength: 20 })
  .filter((value) => !hasUnprintable(value) && !isReserved(value) && !/^-|`/.test(value));
const word = fc.stringMatching(/^\w[\w=:,./@+%-]{0,19}$/).filter((value) => !isReserved(value));
const line: fc.Arbitrary<Lineage> = fc.record(
  {
    container: word,
    cluster: word,
    node: word,
    vmid: fc.integer({ min: 100, max: 999_999_999 }),
    epoch: fc.integer({ min: 0, max: 100_000 }),
    supersedes: word,
    operation: word,
    source: volid,
    phase: fc.constantFrom('restored', 'live'),
    at: fc.integer({ min: 0, max: 4_000_000_000_000 }),
  },
  { noNullPrototype: true },
);
const hostile = fc
  .array(
    fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.constantFrom(
        '\n',
        '\r\n',
        '\r',
        'proxwarden-lineage:',
        ' proxwarden-lineage: epoch=9',
        'ProxWarden: x',
      ),
      line.map(formatLineage),
    ),
    { maxLength: 8 },
  )
  .map((parts) => parts.join('\n'));

test('a lineage line round-trips with any valid values', () => {
  fc.assert(
    fc.property(line, (value) => {
      const text = formatLineage(value);
      assert.equal(text.split(/[\r\n]/).length, 1);
      assert.deepEqual(parseLineage(text), value);
    }),
  );
});

test('hostile text around a lineage line does not change what is parsed', () => {
  fc.assert(
    fc.property(line, hostile, (value, previous) => {
      const description = composeDescription({ sentence: 'a copy.', line: value, previous });
      assert.deepEqual(parseLineage(description), value);
      assert.equal(parseLineage(withoutLineage(description)), null);
    }),
  );
});

test('no description makes parseLineage throw', () => {
  fc.assert(fc.property(hostile, (text) => void parseLineage(text)));
});

test('a retired original loses the lineage lines that it inherited from an archive', () => {
  const description = composeDescription({
    sentence: 'superseded.',
    line: null,
    previous: `mine\n${formatLineage(lineOf())}`,
  });
  assert.equal(description, 'ProxWarden: superseded.\n\nmine');
});

test('composing again replaces our text and keeps the operator’s', () => {
  const once = composeDescription({ sentence: 'one.', line: lineOf(), previous: 'resolver\n100 %' });
  const twice = composeDescription({ sentence: 'two.', line: lineOf({ phase: 'restored' }), previous: once });
  assert.equal(
    twice,
    `ProxWarden: two.\n\n${formatLineage(lineOf({ phase: 'restored' }))}\n\nresolver\n100 %`,
  );
});

test('the line survives a description that is too long for PVE', () => {
  const description = composeDescription({
    sentence: 's',
    line: lineOf(),
    previous: 'x'.repeat(8_192),
    isFromBackup: true,
  });
  assert.ok(isShortened(description));
  assert.deepEqual(parseLineage(description), lineOf());
  assert.ok(description.length <= 8192);
});

test("a guest's own notes keep all of the user's text, and one sentence", () => {
  for (const length of [0, 7_700, 8_100, 8_165]) {
    const previous = `ProxWarden: ask me first.\n${'x'.repeat(length)}`.trim();
    const retire = (notes: string): string =>
      composeDescription({ sentence: 'superseded by CT 1000101 on pve2.', line: null, previous: notes });
    const notes = retire(previous);
    assert.equal(withoutLineage(notes), previous);
    assert.equal(retire(notes), notes);
    assert.ok(notes.length <= 8_192);
  }
});

const good = formatLineage(lineOf());
const broken: readonly (readonly [string, string])[] = [
  ['an empty description', ''],
  ['two lines', `${good}\n${good}`],
  ['a line in the middle of other text', `see ${good}`],
  ['a missing field', good.replace(/ phase=\w+/, '')],
  ['a field twice', `${good} epoch=2`],
  ['an unknown phase', good.replace('phase=live', 'phase=running')],
  ['a non-numeric epoch', good.replace('epoch=1', 'epoch=one')],
  ['a negative epoch', good.replace('epoch=1', 'epoch=-1')],
  ['a fraction', good.replace('epoch=1', 'epoch=1.5')],
  ['bad percent encoding', good.replace('container=dns', 'container=%zz')],
  ['a word without a value', `${good} foo`],
  ['a line break in a name', good.replace('container=dns', 'container=dns%0A2026-11-22 web: healthy')],
  ['a name from Object.prototype', good.replace('container=dns', 'container=constructor')],
  ['an escape sequence', good.replace('node=pve2', 'node=%1b[2Jpve2')],
  ['a name with a right-to-left override', good.replace('container=dns', 'container=%E2%80%AEsnd')],
];
for (const [what, text] of broken)
  test(`${what} is not a lineage line`, () => assert.equal(parseLineage(text), null));

test('a line is valid only for the cluster and vmid that it names, and before the first start only on its node', () => {
  const place = { cluster: 'home', node: 'pve2', vmid: 1_000_101 };
  assert.equal(lineageMatchesGuest(lineOf(), place), true);
  assert.equal(lineageMatchesGuest(lineOf(), { ...place, cluster: 'office' }), false);
  assert.equal(lineageMatchesGuest(lineOf(), { ...place, node: 'pve3' }), true);
  assert.equal(lineageMatchesGuest(lineOf({ phase: 'restored' }), { ...place, node: 'pve3' }), false);
  assert.equal(lineageMatchesGuest(lineOf(), { ...place, vmid: 555 }), false);
});
