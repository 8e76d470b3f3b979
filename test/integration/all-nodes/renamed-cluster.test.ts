/** The notes of copies and the journals contain the cluster's name, so it cannot change while there are any. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { clusterOf, type Play } from './cluster.ts';

const FAIL_OVER = 'run failover --node pve1 --confirm-off pve1';

function rename({ stage }: Play, name: string): void {
  const file = join(stage.folder, 'inventory/home.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^cluster: .*/m, `cluster: ${name}`));
}

for (const [from, to] of [
  ['home', 'cellar'],
  ['cellar', 'home'],
] as const)
  test(`a recovery continues when ${from} is renamed to ${to}, and one step ends the alert`, async (t) => {
    const play = await clusterOf(t, 3);
    rename(play, from);
    await play('migrate 102 to pve1', 2, 'expect no mail', 'kill pve1', 3, 'as pve2');
    await play('after /POST .nodes.pve..lxc /: runner dies', FAIL_OVER);
    rename(play, to);
    await play(3, 'expect answers web', 'expect answers db');
    await play(`expect 1 mails of /change the name back to ${from}[^]*Still protected: (web|db), /`);
    await play('run validate', 'expect exit 2', `expect said /change the name back to ${from}/`);
    rename(play, from);
    await play(2, 'expect mail /the inventory is valid/');
    assert.doesNotMatch(play.stage.log.text(), /unseenRisk|adopt|no longer in the inventory/);
  });
