/** Tests when an operation need not read another guest's copy again: only while the cluster's lists show no change. */

import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { VirtualClock } from '../../../../lib/lab/virtual-clock.ts';
import type { HaEntry } from '../../../../lib/model/cluster/ha.ts';
import type { GuestDetail, GuestView, NodeView } from '../../../../lib/model/cluster/observation.ts';
import { formatLineage, RETIRED_TAG, type Lineage } from '../../../../lib/model/copies/lineage.ts';
import type { ProtectedGuest } from '../../../../lib/model/inventory/inventory.ts';
import { LineageCache } from '../../../../lib/observe/cluster/lineage-cache.ts';
import { RequestError } from '../../../../lib/pve/http/failure.ts';
import type { Draft } from '../../../draft.ts';
import { nodeOf } from '../../../support/decide/node-parts.ts';
import { containerOf, detailOf, guestOf, lineOf, MINUTE, NOW } from '../../../support/decide/parts.ts';

const VMID = 1_000_101;

interface Change {
  readonly tags?: string[];
  readonly read?: Partial<Draft<GuestDetail>>;
  readonly line?: Partial<Lineage>;
  readonly guest?: Partial<Draft<GuestView>>;
  readonly node?: Partial<Draft<NodeView>>;
  readonly ha?: HaEntry[];
  /** The guests of the operations that read the copy, and that ask for it afterwards. */
  readonly readFor?: ProtectedGuest[];
  readonly askedFor?: ProtectedGuest[];
}

/** A copy of dns was read two minutes ago on pve2, which has been up for a day. Undefined: it is read again. */
async function cachedLine(status: string, change: Change): Promise<Lineage | null | undefined> {
  const {
    tags = ['a', status === 'running' ? 'b' : RETIRED_TAG],
    ha = [],
    readFor = [],
    askedFor = [],
  } = change;
  const cache = new LineageCache(new VirtualClock(NOW));
  const guest = guestOf('pve2', VMID, { status, tags: tags.toReversed() });
  const description = formatLineage(lineOf(change.line));
  const detail = detailOf('pve2', VMID, { readAt: NOW - 2 * MINUTE, tags, description, ...change.read });
  const node = nodeOf('pve2', { netstat: status === 'running' ? [VMID] : [], ...change.node });
  const lists = { nodes: [nodeOf('pve1'), node], ha };
  await cache.reader('home', readFor)(guest, lists, () => Promise.resolve(detail));
  const read = mock.fn(() => Promise.resolve(detail));
  const line = await cache.reader('home', askedFor)({ ...guest, ...change.guest }, lists, read);
  return read.mock.callCount() === 0 ? line : undefined;
}

test('neither an unchanged old copy nor an unchanged current copy is read again', async () => {
  assert.deepEqual(await cachedLine('stopped', {}), lineOf());
  assert.deepEqual(await cachedLine('running', {}), lineOf());
  assert.equal(await cachedLine('stopped', { read: { description: '' } }), null);
});

const CHANGES: readonly (readonly [string, Change, only?: string])[] = [
  [
    'its line names the operation’s guest',
    {
      line: { container: 'web' },
      askedFor: [containerOf({ name: 'web', vmid: 102, failover: { vmids: [] } })],
    },
  ],
  ['its vmid is one of the operation’s guest', { line: { container: 'web' }, askedFor: [containerOf()] }],
  ['its own operation has read it, and may change it', { readFor: [containerOf()] }],
  ['it was read five minutes ago', { read: { readAt: NOW - 5 * MINUTE } }],
  ['the clock was set back', { read: { readAt: NOW + MINUTE } }],
  ['its vmid now belongs to a VM', { guest: { type: 'qemu' } }],
  ['it is locked', { guest: { lock: 'backup' } }],
  ['it was locked', { read: { lock: 'create' } }],
  ['its tags have changed', { guest: { tags: ['a'] } }],
  ['it was migrated', { line: { node: 'pve1' } }],
  ['its node does not respond', { node: { apiAnswers: false, netstat: null } }],
  ['its node has booted since', { node: { uptimeSeconds: 100 } }],
  ['it has an HA entry', { ha: [{ sid: `ct:${VMID}`, state: 'disabled', group: null, comment: '' }] }],
  ['it is now listed as running', { guest: { status: 'running' } }, 'stopped'],
  ['it now has an interface', { node: { netstat: [VMID] } }, 'stopped'],
  ['it is stopped, but not retired', { tags: [] }, 'stopped'],
  ['it is now listed as stopped', { guest: { status: 'stopped' } }, 'running'],
  ['its interface is gone', { node: { netstat: [] } }, 'running'],
  ['it has not taken over', { line: { phase: 'restored' } }, 'running'],
  ['its line says that it is stopped', { line: { stopped: 'by-hand' } }, 'running'],
];
for (const [what, change, only] of CHANGES)
  test(`a copy is read again if ${what}`, async () => {
    for (const status of only === undefined ? ['stopped', 'running'] : [only])
      assert.equal(await cachedLine(status, change), undefined, status);
  });

/** Asks for a copy's line while another operation is reading it. The copy's own read would find generation 2. */
async function epochBeside(
  other: Promise<GuestDetail>,
  own: ProtectedGuest[] = [],
): Promise<number | undefined> {
  const cache = new LineageCache(new VirtualClock(NOW));
  const [guest, lists] = [guestOf('pve2', VMID), { nodes: [nodeOf('pve2')], ha: [] }];
  const first = cache.reader('home', [])(guest, lists, () => other);
  const second = cache.reader('home', own)(guest, lists, () => readOf(2));
  await Promise.allSettled([first, second]);
  return (await second)?.epoch;
}

function readOf(epoch: number): Promise<GuestDetail> {
  return Promise.resolve(detailOf('pve2', VMID, { description: formatLineage(lineOf({ epoch })) }));
}

test('concurrent operations share a read and its failure, but neither an abort nor the read of their own copy', async () => {
  assert.equal(await epochBeside(readOf(1)), 1);
  const timeout = new RequestError('no response', { failure: 'timeout', outcome: 'not-sent' });
  await assert.rejects(epochBeside(Promise.reject(timeout)), timeout);
  const aborted = new RequestError('aborted', { failure: 'aborted', outcome: 'not-sent' });
  assert.equal(await epochBeside(Promise.reject(aborted)), 2);
  assert.equal(await epochBeside(readOf(1), [containerOf()]), 2);
});
