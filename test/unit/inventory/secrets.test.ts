import assert from 'node:assert/strict';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { readSecret, readToken } from '../../../lib/inventory/secrets.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { InputError } from '../../../lib/util/errors.ts';
import { redact } from '../../../lib/util/redact.ts';
import { folder } from '../../support/inventory/folder.ts';

/** The error text of reading a secret: one sentence, then the next step. */
function refusal(read: () => string): string {
  try {
    read();
  } catch (error) {
    assert.ok(error instanceof InputError, String(error));
    assert.equal(error.exitCode, 2);
    return `${error.message} | ${textOf(error.hint ?? '')}`;
  }
  throw new Error('the secret was accepted');
}

function secretFile(t: TestContext, content: string, mode = 0o600): string {
  const path = join(folder(t, {}), 'token');
  writeFileSync(path, content);
  chmodSync(path, mode);
  return path;
}

test('reads a secret from the environment', () => {
  assert.equal(readSecret({ kind: 'env', name: 'T' }, { T: 'value-of-t\n' }), 'value-of-t');
  assert.match(
    refusal(() => readSecret({ kind: 'env', name: 'T' }, {})),
    /variable T, .* is not set \| set T/,
  );
  assert.match(
    refusal(() => readSecret({ kind: 'env', name: 'T' }, { T: '' })),
    /variable T, .* is empty/,
  );
  assert.match(
    refusal(() => readSecret({ kind: 'env', name: 'T' }, { T: '\n' })),
    /variable T, .* is empty/,
  );
});

test('reads a secret from a file, without trailing newlines', (t) => {
  const read = (content: string): string => readSecret({ kind: 'file', path: secretFile(t, content) }, {});
  assert.equal(read('file-secret'), 'file-secret');
  assert.equal(read('file-secret\n'), 'file-secret');
  assert.equal(read('file-secret\r\n'), 'file-secret');
  assert.equal(read('file-secret\n\n'), 'file-secret');
  assert.equal(read('x'.repeat(4096)).length, 4096);
});

test('a secret is redacted once it has been read', (t) => {
  readSecret({ kind: 'file', path: secretFile(t, 'only-in-this-file\n') }, {});
  readSecret({ kind: 'env', name: 'T' }, { T: 'only-in-this-variable' });
  assert.equal(redact('a only-in-this-file b only-in-this-variable'), 'a *** b ***');
});

test('a file that others can read is refused with the command that fixes it', (t) => {
  for (const mode of [0o640, 0o604, 0o644, 0o610, 0o602, 0o777]) {
    const path = secretFile(t, 'file-secret', mode);
    const text = refusal(() => readSecret({ kind: 'file', path }, {}));
    assert.ok(text.endsWith(`| run \`chmod 600 ${path}\``), text);
    assert.doesNotMatch(text, /file-secret/);
  }
  assert.equal(readSecret({ kind: 'file', path: secretFile(t, 'file-secret', 0o400) }, {}), 'file-secret');
});

test('refuses a secret file that is missing, a directory, a device, empty or too large', (t) => {
  const dir = folder(t, {});
  mkdirSync(join(dir, 'folder'), { mode: 0o700 });
  const file = (path: string): string => refusal(() => readSecret({ kind: 'file', path }, {}));
  assert.match(file(join(dir, 'none')), /none does not exist/);
  assert.match(file(join(dir, 'folder')), /is not a regular file/);
  assert.match(file('/dev/null'), /is not a regular file/);
  assert.match(file(secretFile(t, '')), /is empty/);
  assert.match(file(secretFile(t, '\n')), /is empty/);
  assert.match(file(secretFile(t, 'x'.repeat(4097))), /is larger than 4 KiB/);
});

test('drops the invisible characters around a token, but keeps the spaces of a password', (t) => {
  const file = (content: string) => ({ kind: 'file', path: secretFile(t, content) }) as const;
  for (const text of ['a-token \n', '\uFEFFa-token\r\n', '\ta-token\t', '\n a-token\u00A0\u200B\n \n']) {
    assert.equal(readToken(file(text), {}), 'a-token');
    assert.equal(readToken({ kind: 'env', name: 'T' }, { T: text }), 'a-token');
  }
  assert.match(
    refusal(() => readToken(file(' \n'), {})),
    /is empty/,
  );
  assert.match(
    refusal(() => readToken(file('one \n two'), {})),
    /several lines/,
  );
  assert.equal(readSecret(file('\uFEFF a password \r\n'), {}), ' a password ');
});
