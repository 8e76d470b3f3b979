import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Home } from '../../faults/random/default-setup/home.ts';
import { NTFY_HOST } from '../../support/harness/ntfy.ts';

test('the nodes agree on the heartbeat, which fails while an urgent alert is stuck', async (t) => {
  const home = new Home({ topology: 'on-three', alerts: 'buttons', job: 'all guests', isLarge: false });
  const { stage } = home;
  t.after(() => stage.close());
  await home.init();
  writeFileSync(
    join(stage.folder, 'inventory/beat.yaml'),
    `heartbeat: { url: 'http://${NTFY_HOST}/beat' }\n`,
  );
  const beats: string[] = [];
  const handle = stage.ntfy.handle.bind(stage.ntfy);
  stage.ntfy.handle = async (path, body) => {
    if (!path.startsWith('/beat')) return handle(path, body);
    if (beats.at(-1) !== path) beats.push(path);
    return { ...(await handle('/beat', 'ping')), status: 200, body: 'OK' };
  };
  /** The monitor's changes during that many minutes. */
  const changes = async (minutes: number, ...steps: string[]): Promise<string[]> => {
    await home.step(...steps, `cron on pve1 pve2 pve3, ${minutes} times`, 'join');
    return beats.splice(0);
  };
  stage.machines.disk.full = /^pve3:\/var\/lib/;
  assert.deepEqual(await changes(2), ['/beat']);
  stage.machines.disk.full = null;
  assert.deepEqual(await changes(2, 'corosync of pve3 cut', 'wait 30s'), ['/beat']);
  assert.deepEqual(await changes(6, 'ntfy answers 503', 'crash 101'), ['/beat', '/beat/fail']);
  assert.equal((await changes(2, 'ntfy answers 200', 'wait 5m')).at(-1), '/beat');
});
