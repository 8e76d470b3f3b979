import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf, PHONE } from './cluster.ts';

test('answers that lack a guest cause no second restore, no change and no alert', async (t) => {
  const play = await clusterOf(t, 3, { to: PHONE });
  await play(
    'before /POST .*1000101.status.start/: 2 answers lack 1000101',
    'before /PUT .*1000101.config/: 3 answers lack 1000101',
    'as pve2',
    'run failover web --planned --to pve2 --yes',
    'expect exit 0',
    'expect running web on pve2',
    3,
  );
  const { received } = play.stage.ntfy;
  received.length = 0;
  for (const vmid of [1000101, 101, 102])
    await play(`3 answers lack ${vmid}`, 'as pve2', 'cron', 'expect exit 0');
  await play(1, 'expect copies web 2', 'expect running web on pve2');
  assert.deepEqual(received, []);
});
