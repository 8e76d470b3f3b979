/**
 * Checks long-term operation: after a year of use (year.ts) every guest is protected, nothing has piled up, no run has become
 * more expensive, and only the necessary notifications were sent. year.txt lists all notifications of that year.
 * Every test run plays four weeks; `SOAK=1 npm test -- random/year` plays the whole year, and `RECORD=1` in addition rewrites
 * the list. Review it as an operator who gets these titles on a phone.
 */

import assert from 'node:assert/strict';
import { lstatSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { archiveOf } from '../../../lib/model/cluster/volid.ts';
import { RECORD, SOAK } from '../../support/switches.ts';
import { dayOf, Year } from './year.ts';

const DAYS = SOAK ? 365 : 28;
const MESSAGES = join('test', 'faults', 'random', 'year.txt');

test(`${DAYS} days end with everything protected, and nothing piled up`, async (t) => {
  const { TZ } = process.env;
  process.env['TZ'] = 'Europe/Berlin';
  t.after(() => Object.assign(process.env, { TZ }));
  const told = await play();
  if (SOAK && RECORD) writeFileSync(MESSAGES, told);
  const expected = readFileSync(MESSAGES, 'utf8')
    .split('\n')
    .filter((line) => line !== '' && dayOf(line) <= DAYS);
  assert.deepEqual(told.trimEnd().split('\n'), expected);
});

async function play(): Promise<string> {
  const year = new Year();
  try {
    await year.live(DAYS);
    isProtected(year);
    hasNotPiledUp(year);
    return year.messages();
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new Error(`${why}\n${year.stage.finish().split('\n').slice(-60).join('\n')}`, { cause: error });
  } finally {
    year.stage.close();
  }
}

function isProtected({ stage, names }: Year): void {
  const { needs, ahead } = stage.state();
  assert.equal(stage.exit, 0);
  assert.deepEqual(needs, {});
  assert.deepEqual(ahead?.ifNodeDies, Object.fromEntries(names.map((name) => [name, 'automatic'])));
}

function hasNotPiledUp({ stage, quiet }: Year): void {
  const { containers, backups } = stage.lab.status();
  assert.deepEqual(
    containers.filter(({ state }) => state !== 'running').map(({ vmid }) => vmid),
    [],
  );
  // Proxmox's job covers all three guests, and keeps three backups of each. The NAS is mounted under two names.
  const archives = new Set(backups.map(({ volid }) => archiveOf(volid)));
  assert.equal(archives.size, 9, [...archives].join(', '));
  const dir = stage.stateOf('a');
  const sizes = readdirSync(dir, { recursive: true, encoding: 'utf8' }).map(
    (file) => lstatSync(join(dir, file)).size,
  );
  const bytes = sizes.reduce((sum, size) => sum + size, 0);
  assert.ok(
    sizes.length < 400 && bytes < 2_000_000,
    `${sizes.length} files with ${bytes} bytes in the state`,
  );
  // Proxmox VE 9 needs one more call, for its HA rules.
  assert.ok(quiet.last <= quiet.first + 1, `a quiet run takes ${quiet.last} calls, and took ${quiet.first}`);
}
