/** The polls of a healthy guest are not synced, and everything else is. */

import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { syncedCopyOf } from '../../../lib/state/directory/routine.ts';
import { playHome, type StoryStep } from '../../support/harness/one-guest.ts';

const lastWriteWas =
  (how: 'synced' | 'unsynced'): StoryStep =>
  (stage) =>
    assert.equal(existsSync(syncedCopyOf(join(stage.stateOf('a'), 'state.json'))), how === 'unsynced');
const stateIs =
  (text: string): StoryStep =>
  (stage) =>
    writeFileSync(join(stage.stateOf('a'), 'state.json'), text);

test('only a poll without news is not synced', () =>
  playHome({}, [
    'cron 4',
    lastWriteWas('unsynced'),
    'run maintenance --node pve3 --for 2h',
    lastWriteWas('synced'),
    'cron 2',
    lastWriteWas('unsynced'),
    'break web',
    ...Array.from({ length: 6 }, () => ['cron', lastWriteWas('synced')]).flat(),
  ]));

test('the runs continue with a state that a power cut has emptied', () =>
  playHome({}, [
    'cron 2',
    'run maintenance --node pve3 --for 2h',
    'cron 3',
    stateIs(''),
    'cron',
    'expect exit 0',
    'run status',
    'expect said /pve3.*maintenance/',
    'expect not said /paused/',
  ]));
