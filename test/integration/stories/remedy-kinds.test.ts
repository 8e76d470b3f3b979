/** A program may run a remedy of the kind `run` without reading its message. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { playHome } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

const Remedy = z.object({ kind: z.string(), command: z.string().optional(), runOn: z.string().optional() });
const Status = z.object({
  needs: z.array(z.object({ text: z.string() })),
  items: z.array(z.object({ remedies: z.array(Remedy) })),
});

async function statusOf(stage: Stage) {
  const { needs, items } = Status.parse(await stage.json(['status']));
  return { text: needs.map(({ text }) => text).join(), remedies: items.flatMap((item) => item.remedies) };
}

test('the start of a crashed guest is to be run, and its failover only if that does not help', () =>
  playHome({}, [
    'cron 2',
    'crash 101',
    'cron 7',
    async (stage) =>
      assert.deepEqual((await statusOf(stage)).remedies, [
        { kind: 'run', command: 'pct start 101', runOn: 'pve1' },
        { kind: 'conditional', command: 'proxwarden failover web' },
      ]),
  ]));

test('nothing is to be run blindly while a guest on a shared disk may still be running', () =>
  playHome(
    {
      kind: 'qemu',
      storage: 'nas',
      world: {
        storages: [
          { id: 'local', content: ['backup', 'rootdir', 'images'] },
          { id: 'nas', type: 'nfs', shared: true, content: ['backup', 'images'] },
        ],
      },
    },
    [
      'cron 2',
      'cut pve1',
      'cron 7',
      async (stage) => {
        const { text, remedies } = await statusOf(stage);
        assert.match(text, /qm start 101/);
        assert.deepEqual(
          remedies.map(({ kind }) => kind),
          ['fail-over'],
        );
      },
    ],
  ));

test('the acceptance of an old backup is listed as a loss of data', () =>
  playHome({ world: { backups: [{ vmid: 101, age: '3d' }] } }, [
    'cron 2',
    'kill pve1',
    'cron 7',
    async (stage) => {
      const { remedies } = await statusOf(stage);
      assert.equal(
        remedies.find(({ command }) => command?.includes('--accept-data-loss'))?.kind,
        'lose-data',
      );
    },
  ]));

test('no failover is advised while the only other node is offline', () =>
  playHome({ world: { nodes: ['pve1', 'pve2'], qdevice: true } }, [
    'cron 2',
    'kill pve2',
    'cron 4',
    'crash 101',
    'cron 7',
    'expect mail /`pct start 101` on pve1; if that does not help, bring pve2 back online for a failover/',
    'revive pve2',
    'cron 4',
    async (stage) =>
      assert.equal((await statusOf(stage)).remedies.at(-1)?.command, 'proxwarden failover web'),
  ]));

test('a failover is advised if only the home node is online, although the inventory does not list it', () =>
  playHome({}, [
    'cron 2',
    'run failover web --planned --yes',
    'kill pve3',
    'cron 4',
    'crash 1000101',
    'cron 7',
    'expect mail /if that does not help, run `proxwarden failover web`/',
    'run failover web --yes',
    'expect running web on pve1',
  ]));

test('a node that has left the cluster is not to be brought back', () =>
  playHome({ world: { nodes: ['pve1', 'pve2'], qdevice: true } }, [
    'cron 2',
    'kill pve2',
    'cron 2',
    'pvecm delnode pve2',
    'crash 101',
    'cron 7',
    'expect 1 mails of /pct start 101/',
    'expect 0 mails of /back online for a failover/',
  ]));
