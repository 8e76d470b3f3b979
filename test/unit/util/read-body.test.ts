import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { readUpTo } from '../../../lib/util/read-body.ts';

function bytewise(text: string): Readable {
  return Readable.from([...Buffer.from(text)].map((byte) => Uint8Array.of(byte)));
}

test('a character that is split between chunks stays whole', async () => {
  assert.equal(await readUpTo(bytewise('Küche → 🔌'), 100), 'Küche → 🔌');
});

test('reading ends just beyond the limit, and destroys the stream', async () => {
  const stream = bytewise('abcdef');
  assert.deepEqual([await readUpTo(stream, 3), stream.destroyed], ['abcd', true]);
});
