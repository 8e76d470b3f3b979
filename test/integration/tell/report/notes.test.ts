import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notesBlock } from '../../../../lib/features/report/tell/notes.ts';
import {
  encodeBlock,
  splitNotes,
  stampOf,
  withBlock,
  withoutBlock,
} from '../../../../lib/model/cluster/notes-block.ts';
import { HOSTILE, sampleReport } from './sample.ts';

const STAMP = { at: 1, digest: 'a' };
const BLOCK = encodeBlock('é: 5%\n'.repeat(9), STAMP);
const report = await sampleReport();

for (const [name, file, own] of [
  ['an empty file', '', ''],
  ['bytes that are no UTF-8', '#\u00FF%\r\nha: x', '#\u00FF%\r\nha: x'],
  ['notes around the block', `#a $&\n${BLOCK}#b\n`, '#a $&\n#b\n'],
  ['a trimmed file', BLOCK.trim(), ''],
  ['a save with CRLF', `${BLOCK.replaceAll('\n', ' %0D\n')}#b\n`, '#b\n'],
  ['a setting inside the block', BLOCK.replace('\n', '\nkeyboard: de\n'), 'keyboard: de\n'],
] as const)
  test(`a shorter block and its removal keep ${name}`, () => {
    const written = withBlock(splitNotes(file) ?? assert.fail(), encodeBlock('$&', STAMP), file.length);
    assert.ok(written.length >= file.length);
    assert.deepEqual([withoutBlock(written), stampOf(written)], [own, STAMP]);
  });

test('a block is not recognized if that could cost the owner’s text', () => {
  const lines = BLOCK.trim().split('\n');
  const partial = [lines.slice(1), lines.slice(0, -1), lines.toReversed()].map((some) => some.join('\n'));
  for (const file of [
    ...partial,
    `${BLOCK}#a\n${BLOCK}`,
    `#a ${BLOCK}`,
    `${BLOCK.trim()} a`,
    BLOCK.replace('-->', '--> a'),
  ])
    assert.equal(splitNotes(file), null, file);
});

test('foreign text cannot add a tag, Markdown, a marker or a setting', () => {
  const container = `${HOSTILE}\n\n![](x)\nha: x\n${BLOCK}`;
  const block = notesBlock(
    { ...report, containers: report.containers.map((c) => ({ ...c, container })) },
    'a',
    16_384,
  );
  assert.equal(withoutBlock(block), '');
  assert.match(block, /^(?:#[ -~]+\n)+#\n#[ -~]+\n$/);
  assert.doesNotMatch(block, /<script|<img/);
});

for (const maxBytes of [1024, 4096, 16_384])
  test(`of 500 guests in ${maxBytes} bytes, problems come first and the rest is counted`, () => {
    const well = report.containers.find(({ container }) => container === 'dns') ?? assert.fail();
    const containers = [...Array.from({ length: 493 }, () => well), ...report.containers];
    const block = notesBlock({ ...report, containers }, 'a', maxBytes);
    const names = [...block.matchAll(/<tr> ?<td>(\w+)/g)].map(([, name]) => name);
    assert.ok(block.length <= maxBytes);
    assert.deepEqual(names.slice(0, 3), maxBytes === 1024 ? [] : ['git', 'web', 'mail']);
    assert.match(block, new RegExp(` ${500 - names.length} guests, `));
  });

test('the heading has the time, and a block for two nodes says that it cannot show their outage', () => {
  const [node = assert.fail()] = report.nodes;
  const textFor = (length: number): string =>
    decodeURIComponent(notesBlock({ ...report, nodes: Array.from({ length }, () => node) }, 'a', 16_384));
  assert.match(textFor(2), /<h2>ProxWarden at \d{4}-\d\d-\d\d \d\d:\d\d: /);
  assert.deepEqual(
    [2, 3].map((length) => textFor(length).includes('cannot appear here')),
    [true, false],
  );
});
