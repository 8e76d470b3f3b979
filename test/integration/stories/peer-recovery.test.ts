/** A node fails in the middle of a move, and returns with its original intact. Nothing advises giving up data. */

import assert from 'node:assert/strict';
import { textOf } from '../../../lib/util/advice.ts';
import { MINUTE_MS } from '../../../lib/util/units.ts';
import { story, type Play } from '../../compare/directed.ts';

const LARGE = { setup: 'mutual', gigabytes: 100, room: 2 } as const;

const DESTRUCTIVE = /--accept-data-loss|pct destroy/;

async function failDuringBackup(play: Play): Promise<void> {
  play.breakService('pve1');
  await play.minutes(20, () => play.isCopying);
  await play.minutes(2);
  await play.home.step('kill pve1');
  play.fixService();
}

/** Waits for the original to serve. pve1 reports its move in a notification only if its runs are rare. */
async function assertHarmlessEnd(play: Play): Promise<void> {
  await play.minutes(20, () => play.isUp);
  assert.deepEqual([play.isUp, play.running?.vmid], [true, 101]);
  assert.ok(play.record?.undone != null);
  assert.doesNotMatch(JSON.stringify([play.record.undone, play.stage.ntfy.received]), DESTRUCTIVE);
}

story('a move that resumes during the restore by the peer gives way to it', LARGE, async (play) => {
  await failDuringBackup(play);
  await play.minutes(5);
  play.later(5, 'revive pve1');
  await play.run('failover --node pve1');
  await assertHarmlessEnd(play);
  assert.match(play.record?.undone?.why ?? '', /ProxWarden on pve2 seems to be restoring web/);
});

story('a backup that a power cut has ended is no reason to accept a data loss', LARGE, async (play) => {
  await failDuringBackup(play);
  await play.minutes(1.5);
  await play.home.step('revive pve1');
  await assertHarmlessEnd(play);
  assert.match(play.record?.undone?.why ?? '', /its worker crashed or was killed/);
});

story('the advice of failed backups is withdrawn during the restore by the peer', LARGE, async (play) => {
  const hasLossyAlert = (): boolean =>
    Object.values(play.stage.machines.state('pve1').needs).some(
      ({ dormant, next = '' }) => dormant !== true && textOf(next).includes('--accept-data-loss'),
    );
  play.trouble('backup', 200);
  play.breakService('pve1');
  await play.minutes(120, () => play.record?.error != null);
  await play.minutes(4);
  assert.ok(hasLossyAlert());
  await play.home.step('kill pve1');
  await play.minutes(5);
  play.later(2, 'revive pve1');
  const duringRestore: boolean[] = [];
  play.stage.later(14 * MINUTE_MS, async () => void duringRestore.push(hasLossyAlert()));
  await play.run('failover --node pve1');
  assert.deepEqual(duringRestore, [false]);
});
