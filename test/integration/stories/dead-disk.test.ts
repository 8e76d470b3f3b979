/** `beforeFailover: fresh-or-latest` gives up data for a dead disk, and for nothing else. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Unattended } from '../../faults/passing/home.ts';
import type { Row } from '../../faults/passing/table.ts';
import { ONLY } from '../../support/switches.ts';

const ACCEPTING = 'beforeFailover: fresh-or-latest';
const DEAD = ['pve1 loses its pool', 'unmount pool from pve1'];

function homeWith(backup = ACCEPTING, layout: Row['layout'] = 'a container'): Unattended {
  return new Unattended(layout, (text) => text.replace('storage: nas', `$&, ${backup}`));
}

function story(
  title: string,
  play: (home: Unattended) => Promise<void>,
  ...setup: Parameters<typeof homeWith>
): void {
  if (title.includes(ONLY ?? '')) test(title, () => homeWith(...setup).play(play));
}

const announcement = ({ stage }: Unattended) =>
  stage.mails.find(({ text }) => text.includes('`proxwarden pause`'));

async function announced(home: Unattended): Promise<void> {
  await home.step(...DEAD);
  await home.minutes(12, () => announcement(home) !== undefined);
  assert.match(
    announcement(home)?.text ?? '',
    /^.*→ If pool stays inactive.*loses the changes since 08:00.*`proxwarden pause`/,
  );
}

async function fallsBackAfterFiveMinutes(home: Unattended): Promise<void> {
  await home.minutes(4);
  assert.equal(home.hasLostData, false);
  await home.minutes(7, () => home.node !== undefined);
  assert.deepEqual([home.node, home.hasLostData], ['pve2', true]);
}

for (const layout of ['a container', 'a VM', 'the default restart', 'all nodes', 'a backup server'] as const)
  story(
    `a dead disk is given up five minutes after the alert: ${layout}`,
    async (home) => {
      await announced(home);
      await fallsBackAfterFiveMinutes(home);
      assert.ok((home.record?.movedOff?.at ?? 0) >= (announcement(home)?.at ?? Infinity) + 300_000);
      await home.minutes(2);
      const result = home.stage.mails.find(({ subject }) => subject.includes('up again'));
      assert.match(result?.text.split('\n')[1] ?? '', /^The changes since 08:00 .* are missing/);
    },
    ACCEPTING,
    layout,
  );

story('no advice returns to an original whose disk is dead', async (home) => {
  await home.step('break web on pve2');
  await announced(home);
  await home.minutes(14, () => home.record?.error != null);
  await home.minutes(2);
  await home.step('expect running web on pve2', 'expect 0 mails of /proxwarden adopt/', 'run status');
  await home.step('expect not said /proxwarden adopt/', 'expect said /proxwarden ack web/');
});

story('the failback archives the newer data of the original', async (home) => {
  await announced(home);
  await fallsBackAfterFiveMinutes(home);
  await home.step('tasks well', 'mount pool on pve1');
  await home.minutes(4);
  const backups = home.calls(/pve1\/vzdump/);
  await home.step('run failback web --original-vmid --yes', 'expect exit 0', 'expect no data destroyed');
  assert.equal(home.calls(/pve1\/vzdump/), backups + 2);
});

for (const [what, begin, end] of [
  ['an active reading', 'mount pool on pve1', 'unmount pool from pve1'],
  ['an unknown reading', 'always /GET .*101.config/ answers 500 got timeout', 'no faults'],
] as const)
  story(`${what} restarts the five minutes`, async (home) => {
    await announced(home);
    await home.minutes(3);
    await home.step(begin);
    await home.minutes(1);
    await home.step(end);
    await home.minutes(5);
    assert.equal(home.hasLostData, false);
    await home.minutes(12, () => home.hasLostData);
    assert.equal(home.hasLostData, true);
  });

for (const steps of [['kill pve1', 'revive pve1', 'wait 1m'], ['wait 1h']])
  story(`"${steps.join(', ')}" between two polls restarts the five minutes`, async (home) => {
    await announced(home);
    await home.minutes(3);
    await home.step(...steps);
    await fallsBackAfterFiveMinutes(home);
  });

story('a pool that returns in time has its guest started in place', async (home) => {
  await announced(home);
  await home.minutes(3);
  await home.step('tasks well', 'mount pool on pve1');
  await home.minutes(4);
  assert.deepEqual([home.node, home.stage.labs.containers().length], ['pve1', 1]);
});

for (const step of [
  'run pause --reason repair',
  'always /GET .*storage(.pool.status|\\W.*pool)/ answers 500 got timeout',
])
  story(`"${step}" prevents the fallback`, async (home) => {
    await announced(home);
    await home.step(step.replace('GET .*', 'GET .nodes.pve1.'));
    await home.minutes(12);
    assert.equal(home.hasLostData, false);
    assert.ok(home.calls(/pve1\/vzdump/) <= 5);
  });

for (const [begin, end] of [
  ['pause --reason repair', 'unpause'],
  ['maintenance web --for 2h', 'maintenance end web'],
])
  story(`"${end}" brings a new announcement, and five more minutes`, async (home) => {
    await announced(home);
    await home.step(`run ${begin}`);
    await home.minutes(6);
    await home.step(`run ${end}`);
    home.stage.mails.splice(0);
    await home.minutes(6, () => announcement(home) !== undefined);
    assert.notEqual(announcement(home), undefined);
    await fallsBackAfterFiveMinutes(home);
  });

for (const [what, steps, backup] of [
  ['the default', DEAD, 'beforeFailover: when-source-alive'],
  ['a backup older than maxAge', DEAD, `${ACCEPTING}, maxAge: 2h`],
  ['a failing backup of an intact disk', ['pve1 loses its pool'], ACCEPTING],
  ['another inactive storage', ['pve1 loses its pool', 'unmount local from pve1'], ACCEPTING],
] as const)
  story(
    `${what} costs no data and no attempt`,
    async (home) => {
      await home.step(...steps);
      await home.minutes(22);
      assert.deepEqual(
        [home.hasLostData, announcement(home), home.calls(/pve1\/vzdump/)],
        [false, undefined, 4],
      );
    },
    backup,
  );
