/** A guest's response shows that a node is running, whichever of its vmids the guest has there. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { respondingGuestOn } from '../../../../lib/decide/nodes/signs-of-life.ts';
import { PROXWARDEN_TAG } from '../../../../lib/model/copies/lineage.ts';
import { STANDBY_TAG } from '../../../../lib/model/copies/standby.ts';
import { containerOf, guestOf, probeOf } from '../../../support/decide/parts.ts';
import { world } from '../../../support/decide/world.ts';

const guest = containerOf({ failover: { vmids: [501, 502] } });

for (const [status, isSign] of [
  ['running', false],
  ['stopped', true],
] as const)
  test(`an abandoned copy is ${isSign ? 'a' : 'no'} sign of life while the current one is ${status} elsewhere`, () => {
    const { observation: seen } = world().dies('pve1');
    const guests = [guestOf('pve1', 502), guestOf('pve2', 101, { status })];
    const view = { ...(seen.clusters['home'] ?? assert.fail('no view')), guests };
    const observation = { ...seen, clusters: { home: view }, probes: { dns: [probeOf('ok')] } };
    const current = {
      cluster: 'home',
      node: 'pve2',
      vmid: 101,
      epoch: 0,
      phase: 'original',
      since: 0,
      operation: null,
    } as const;
    const input = {
      inventory: { guests: { dns: guest } },
      observation,
      state: { containers: { dns: { identity: null, current } } },
    };
    assert.equal(respondingGuestOn(input, view, 'pve1') !== null, isSign);
  });

for (const [what, listed, isSign] of [
  ['the original', guestOf('pve1', 101), true],
  ['a copy on a listed vmid', guestOf('pve1', 502), true],
  ['a copy on a derived vmid', guestOf('pve1', 11_000_101), true],
  ['a standby that has taken over', guestOf('pve1', 999_100_101, { tags: [PROXWARDEN_TAG] }), true],
  ['an idle standby', guestOf('pve1', 999_100_101, { tags: [STANDBY_TAG] }), false],
  ['a copy that is being restored', guestOf('pve1', 502, { lock: 'create' }), false],
  ['a copy on another node', guestOf('pve2', 502), false],
  ['another guest', guestOf('pve1', 102), false],
] as const)
  test(`${what} is ${isSign ? 'a' : 'no'} sign of life`, () => {
    const { observation: seen } = world().dies('pve1');
    const view = { ...(seen.clusters['home'] ?? assert.fail('no view')), guests: [listed] };
    const observation = { ...seen, clusters: { home: view }, probes: { dns: [probeOf('ok')] } };
    const input = { inventory: { guests: { dns: guest } }, observation, state: { containers: {} } };
    assert.equal(respondingGuestOn(input, view, 'pve1')?.container, isSign ? 'dns' : undefined);
  });
