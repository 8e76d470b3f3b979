/** Each row removes one condition under which an original takes its place back from a copy that never ran. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { findVoidFailover, isTakeoverRevocable } from '../../../../lib/decide/copies/never-ran.ts';
import { HOUR, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const COPY = 1_000_101;
const FAILED_START = { neverRan: { failedStarts: 1 } };

function judge<T>(w: World, rule: (...args: Parameters<typeof findVoidFailover>) => T): T {
  const [guest, record] = [w.container(), w.state.containers['dns']];
  return rule({ guest, record, observation: w.observation }, copiesOf(guest, w.observation, record));
}

const stopped = (at = NOW - MINUTE, known = true) =>
  world().stops('pve1', 101).copy({ at }, 'stopped', known);
const unused = () => stopped().changeDetail('pve2', COPY, FAILED_START);
const second = (w: World) =>
  w.copy({ epoch: 2, node: 'pve3' }, 'stopped').changeDetail('pve3', 2_000_101, FAILED_START);
const unasked = (at: number) => stopped(at).changeDetail('pve2', COPY, { neverRan: { failedStarts: 0 } });

for (const [name, w, vmids] of [
  ['its start has failed', unused(), [COPY]],
  ['two copies in a row never ran', second(unused()), [2_000_101, COPY]],
  ['no start was sent within an hour', unasked(NOW - HOUR), [COPY]],
  ['its start may still be sent', unasked(NOW - 59 * MINUTE), undefined],
  ['the task log proves nothing', stopped(NOW - 2 * HOUR), undefined],
  ['onboot shows that it has run', unused().changeDetail('pve2', COPY, { onboot: true }), undefined],
  ['a copy in between was deleted', second(world().stops('pve1', 101)), undefined],
  ['the copy is locked', unused().changeDetail('pve2', COPY, { lock: 'backup' }), undefined],
  ['the original is locked', unused().changeDetail('pve1', 101, { lock: 'backup' }), undefined],
  ["the original's status is unknown", unused().changeDetail('pve1', 101, { status: null }), undefined],
  ["the original's node is offline", unused().dies('pve1'), undefined],
  [
    "another guest has the original's vmid",
    unused().changeDetail('pve1', 101, { macs: ['BC:24:11:00:09:09'], hostname: 'other' }),
    undefined,
  ],
  [
    'another restore is pending',
    unused().copy({ epoch: 2, node: 'pve3', phase: 'restored' }, 'stopped', false),
    undefined,
  ],
] as const)
  test(`a failover is ${vmids === undefined ? 'valid' : 'void'} if ${name}`, () => {
    assert.deepEqual(
      judge(w, findVoidFailover)?.unused.map(({ vmid }) => vmid),
      vmids,
    );
  });

const unrecorded = (patch: Parameters<World['changeDetail']>[2] = {}) =>
  stopped(NOW - MINUTE, false).changeDetail('pve2', COPY, patch);

for (const [name, w, isRevocable] of [
  ['was just marked live', unrecorded(), true],
  ['is recorded', stopped(), false],
  ['was marked live an hour ago', stopped(NOW - HOUR, false), false],
  ['is running', unrecorded({ status: 'running' }), false],
  ['is starting', unrecorded({ starting: 'vzstart' }), false],
  ['has onboot=1', unrecorded({ onboot: true }), false],
] as const)
  test(`a takeover is ${isRevocable ? 'revocable' : 'final'} if the copy ${name}`, () => {
    assert.equal(judge(w, isTakeoverRevocable), isRevocable);
  });
