/** Tests how the stories' logs are recorded: each sentence once, in the phrasebook, under a key that stays when its words change. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { scratchFolder } from '../../scratch.ts';
import { allScenarios } from '../../support/harness/names.ts';
import { Recordings } from '../../support/harness/recording.ts';
import { loadScenario } from '../../support/harness/scenario.ts';
import { readerOf } from '../../support/harness/sentences.ts';

const BOOK = 'quite-well                     {container} is quite well\n';

describe('the phrasebook', () => {
  let folder = '';
  beforeEach(() => {
    folder = scratchFolder('phrases');
    for (const story of ['one', 'two']) {
      writeFileSync(
        join(folder, `${story}.txtar`),
        '-- world.yaml --\ncontainers: [{ name: web }, { name: db }]\n',
      );
      writeFileSync(join(folder, `${story}.log`), '+1m00s    err   [quite-well web]\n');
    }
    writeFileSync(join(folder, 'phrases.txt'), BOOK);
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const says = (text: string): string => `+1m00s    err   ${text}\n`;
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  const record = (logs: Record<string, string>, other = 'nobody asks'): Promise<void> =>
    new Recordings(folder).record(new Map(Object.entries(logs)), () => Promise.resolve(other));

  test('splits a line into sentences with placeholders, and their values', () => {
    const cases: [line: string, sentences: string[], values: string[]][] = [
      [
        'web: restore: nas:backup/backup-of-101(-4h00m00s) restored on pve2 as CT 1000101',
        ['{backup} restored on {node} as {guest}'],
        ['nas:backup/backup-of-101(-4h00m00s)', 'pve2', 'CT 1000101'],
      ],
      [
        'db: unhealthy 3/3: node pve1 is offline; tcp 10.0.0.102:5432: no answer within 3 s',
        ['node {node} is offline', 'no answer within {age}'],
        ['pve1', '3 s'],
      ],
      [
        'VM 300 (files) and CT 101 (web) wait for web and db → type `proxwarden ack web`, 1 of 2 do (12:03)',
        ['{guests} wait for {containers}', 'type {command}, {count} do ({time})'],
        ['VM 300 (files) and CT 101 (web)', 'web and db', '`proxwarden ack web`', '1 of 2', '12:03'],
      ],
      ['  pass  target   pve2, then pve3', [], []],
    ];
    for (const [line, sentences, values] of cases) {
      const parts = readerOf(loadScenario('one', folder))(line).flatMap((part) =>
        typeof part === 'string' ? [] : part,
      );
      assert.deepEqual(
        [parts.map(({ text }) => text), parts.flatMap((part) => part.values)],
        [sentences, values],
      );
    }
  });

  test('a new wording keeps the key, and no log changes', async () => {
    const log = says('web feels quite well');
    await record({ one: log }, log);
    assert.equal(read('phrases.txt'), BOOK.replace('is quite', 'feels quite'));
    assert.equal(read('one.log'), '+1m00s    err   [quite-well web]\n');
    assert.equal(new Recordings(folder).log('two'), log);
  });

  test('a sentence that another scenario still uses keeps its key, and the new one gets its own', async () => {
    await record({ one: says('web has never felt any better') }, says('web is quite well'));
    assert.equal(
      read('phrases.txt'),
      `container-never-felt           {container} has never felt any better\n${BOOK}`,
    );
    assert.equal(read('one.log'), '+1m00s    err   [container-never-felt web]\n');
  });

  test('drops sentences that no scenario uses', async () => {
    await record({ one: says('web'), two: says('web is quite well') });
    assert.equal(read('phrases.txt'), BOOK);
    await record({ two: says('web') });
    assert.equal(read('phrases.txt'), '');
  });

  // `[exclude-path]` is a value of the inventory.
  test('resolves every key and placeholder in the recorded logs', () => {
    const recordings = new Recordings();
    const stories = allScenarios();
    const open = stories.flatMap((story) =>
      [...recordings.log(story).matchAll(/\[(?!exclude-path\])[a-z]+-[a-z-]+(?: [^\]]*)?\]|\{[a-z]+\}/g)].map(
        ([text]) => `${story}: ${text}`,
      ),
    );
    assert.deepEqual(open, [], 'take the phrasebook of the main branch, and record these scenarios again');
  });

  test('records a quiet run as one line', async () => {
    const log =
      '+0m00s    $     proxwarden check-and-failover\n+0m00s    out   web is quite well\n+0m00s    exit  0\n';
    await record({ one: log });
    assert.equal(read('one.log'), '+0m00s    quiet [quite-well web]\n');
    assert.equal(new Recordings(folder).log('one'), log);
  });
});
