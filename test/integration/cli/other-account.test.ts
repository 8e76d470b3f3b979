/** A colleague's account or clone is never told to take over, and never speaks for the scheduled runs. */

import assert from 'node:assert/strict';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { otherOwner } from '../../../lib/system/accounts.ts';
import { playHome } from '../../support/harness/one-guest.ts';
import { tempFolder } from '../../support/observe/probe-helpers.ts';

test("a secret that this user cannot read is traced to its owner, also through the owner's directory", (t) => {
  const uid = process.geteuid?.() ?? assert.fail();
  const hidden = join(tempFolder(t), 'home.token');
  assert.deepEqual([otherOwner(hidden, uid + 1), otherOwner(hidden, uid)], [userInfo().username, null]);
});

test('a pause in a state without runs does not report that the protection has ended', () =>
  playHome({}, [
    'run pause',
    'expect subjects has changed a state that no run has used',
    'run unpause',
    'expect subjects has changed a state that no run has used',
    'cron',
    'run pause',
    'expect subjects ProxWarden is paused, no guest is protected',
  ]));
