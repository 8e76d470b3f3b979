/** What an outage leaves is named with its next step: a repair, the backups of a deleted copy, or a lock. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as z from 'zod';
import { openOperations } from '../../../lib/state/operations.ts';
import { noticesOfOperation } from '../../../lib/tell/notify/events/operation-notices.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { playHome, type Home, type StoryStep } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';

const MOVE = ['cron', 'run failover web --planned --yes', 'expect exit 0', 'cron'];
const FAILBACK = 'run failback web --original-vmid --yes';

const REPAIRS: Readonly<Record<string, readonly [Home, step: RegExp | null]>> = {
  'a detached disk': [
    {
      kind: 'qemu',
      config: { scsi1: 'local:101/vm-101-disk-1.raw,backup=0,size=1G' },
      failover: 'acceptLoss: [scsi1]',
    },
    /keeps scsi1 .* reattach/,
  ],
  'a USB device': [
    { kind: 'qemu', config: { usb0: 'host=10c4:ea60' }, failover: 'acceptLoss: [usb0]' },
    /qm set 101 --usb0 host=10c4:ea60/,
  ],
  'a replication job': [{ world: { replicated: [101] } }, /pvesr create-local-job 101-0/],
  nothing: [{ kind: 'qemu' }, null],
};

for (const [what, [home, step]] of Object.entries(REPAIRS))
  test(`a failback that leaves ${what} to repair says so in its result and its notification`, () =>
    playHome(home, [
      ...MOVE,
      async (stage) => {
        const result = await stage.json(FAILBACK.split(' ').slice(1));
        const { followUp, text } = z
          .object({ followUp: z.string().optional(), text: z.string() })
          .parse(result);
        const [first = ''] = stage.mails.at(-1)?.text.split('\n') ?? [];
        // After an interruption, the notification is built from the journal.
        const { operations } = openOperations(stage.stateOf('a'), { clock: stage.clock }).list();
        const rebuilt = noticesOfOperation(
          operations.findLast(({ kind }) => kind === 'failover') ?? assert.fail(),
        );
        assert.equal(textOf(rebuilt.at(-1)?.next), followUp);
        if (step === null) return assert.deepEqual([followUp, first], [undefined, 'Nothing to do.']);
        for (const said of [followUp ?? '', text, first]) assert.match(said, step);
        assert.match(first, /^→ /);
      },
    ]));

function archivesOf({ lab }: Stage, vmid: number): string[] {
  return lab.storages.archives.map(({ volid }) => volid).filter((volid) => volid.includes(`-${vmid}-`));
}

/** Asserts that the command advises the deletion of exactly that many backups of the copy, and has deleted none. */
function names(line: string, count: number): StoryStep {
  return async (stage) => {
    const { program } = stage;
    let output = '';
    stage.program = (start) =>
      program({
        ...start,
        io: { ...start.io, columns: Infinity, out: (text) => void (output += `${text}\n`) },
      });
    await stage.command(line.split(' '));
    stage.program = program;
    const advised = output.match(/(?<=pvesm free )[^\s`]+/g) ?? [];
    assert.equal(advised.length, count, output);
    assert.ok(advised.every((volid) => archivesOf(stage, 1_000_101).includes(volid)));
    if (count > 0)
      assert.match(output, new RegExp(`${count} backups \\(up to [\\d.]+ \\w+\\) of the deleted vmid`));
  };
}

for (const storage of ['nas', 'local'])
  test(`cleanup and doctor name a job's backups of a deleted copy on ${storage}, and delete none`, () =>
    playHome(
      {
        world: {
          jobs: [{ id: 'nightly', storage }],
          storages: [
            { id: 'local', content: ['backup', 'rootdir'] },
            { id: 'nas', content: ['backup'], shared: true },
          ],
        },
      },
      [
        'default output',
        ...MOVE,
        `back up 1000101 on ${storage}`,
        FAILBACK,
        'cron',
        `back up 1000101 on ${storage}`,
        `back up 101 on ${storage}`,
        names('doctor', 0),
        names('cleanup web --now --dry-run', 0),
        names('cleanup web --now --yes web', 2),
        'expect no vmid 1000101',
        names('cleanup web --backups --yes web', 2),
        names('cleanup web', 2),
        names('doctor', 2),
        'expect finding backups-of-deleted-copy',
      ],
    ));

test('a lock that ends the announced attempts is news, and its alert names unlock', () =>
  playHome(
    {
      failover: 'auto: true, restart: 0',
      world: { nodes: ['pve1', 'pve2'], containers: [{ vmid: 102, name: 'other', node: 'pve1' }] },
    },
    [
      'cron 2',
      // No start of all guests may remove this lock.
      'api PUT /nodes/pve1/lxc/102/config lock=backup',
      'before /POST .nodes.pve1.vzdump/: in 1s: kill pve2',
      'after /POST .nodes.pve1.vzdump/: in 70s: revive pve2',
      'break web on pve1',
      'cron 20',
      'expect nothing runs of web',
      'expect mail /pct unlock 101/',
      'expect 1 mails of /pct unlock 101/',
    ],
  ));
