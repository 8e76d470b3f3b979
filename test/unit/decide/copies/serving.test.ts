/** Each row changes one condition under which an old copy that runs is left alone. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findRival } from '../../../../lib/decide/copies/serving.ts';
import { at, configOf, HOUR, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

type Detail = Parameters<World['changeDetail']>[2];

const ago = (minutes: number) => NOW - minutes * MINUTE;
const started = (by: 'operator' | 'system' | 'unknown', minutes = 1): Detail => ({
  start: { by },
  startedAt: ago(minutes),
});
const STOPPED: Detail = { status: 'stopped' };
const LINK_DOWN = {
  config: configOf({ nets: [{ key: 'net0', bridge: 'vmbr0', tag: null, trunks: null, isDown: true }] }),
};
const paused = (minutes: number): Detail => ({
  startedAt: ago(minutes),
  start: { by: 'operator', pausedUntil: ago(minutes) },
});
const hasBooted = (w: World) => void (w.node('pve2').uptimeSeconds = 120);

const ROWS: [
  name: string,
  old: Detail,
  current: Detail,
  standing: string | null,
  change?: (w: World) => unknown,
][] = [
  ['an operator started it in place of the current one', started('operator'), STOPPED, 'alone'],
  ['a boot has just started it', started('system', 9), STOPPED, null],
  ['it has run alone for ten minutes', started('system', 10), STOPPED, 'alone'],
  [
    'a lost config was put back',
    started('system', 10),
    STOPPED,
    null,
    (w) => w.record('dns', { configLostAt: ago(20) }),
  ],
  ['its tasks cannot be read', started('unknown'), STOPPED, 'alone, uncertain'],
  ['the current one is starting', started('operator'), { ...STOPPED, starting: 'vzstart' }, null],
  ["the current one's node is offline", started('operator'), {}, 'alone', (w) => w.dies('pve2')],
  ['the current one ran first', started('operator'), started('system', 60), null],
  ['its links are down', { ...started('operator'), ...LINK_DOWN }, started('system', 60), 'apart'],
  ["the current one's links are down", started('operator'), LINK_DOWN, 'apart'],
  ['all links are down', { ...started('operator'), ...LINK_DOWN }, LINK_DOWN, null],
  ['it served while the current one was off', started('operator', 11), paused(1), 'first'],
  ['it had only a short lead', started('operator', 10), paused(1), null],
  ['it has run since before the failover', started('operator', 180), paused(1), null],
  ['a boot started the current one', started('operator', 5), started('system'), 'first', hasBooted],
  [
    'an operator started the current one after a boot',
    started('operator', 5),
    started('operator'),
    null,
    hasBooted,
  ],
  [
    'it is another guest',
    { ...started('operator'), macs: ['BC:24:11:00:09:09'], hostname: 'other' },
    STOPPED,
    null,
  ],
];

for (const [name, old, current, standing, change] of ROWS)
  test(`an old copy is ${standing === null ? 'no rival' : `a rival (${standing})`} if ${name}`, () => {
    const w = world().copy().changeDetail('pve1', 101, old).changeDetail('pve2', 1_000_101, current);
    change?.(w);
    const subject = { guest: w.container(), observation: w.observation, record: w.state.containers['dns'] };
    const rival = findRival(subject, at('pve2/1000101@1', { since: NOW - 2 * HOUR }), [at('pve1/101@0')]);
    assert.equal(rival && `${rival.standing}${rival.isCertain ? '' : ', uncertain'}`, standing);
  });
