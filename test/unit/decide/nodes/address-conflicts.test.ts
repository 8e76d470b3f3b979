import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  otherGuestsAt,
  stopOtherGuests,
  unexplainedAddresses,
} from '../../../../lib/decide/nodes/address-conflicts.ts';
import { responseFrom } from '../../../../lib/decide/proof/failed-reads.ts';
import { proofOf } from '../../../../lib/decide/proof/proof.ts';
import type { GuestDetail } from '../../../../lib/model/cluster/observation.ts';
import { formatLineage } from '../../../../lib/model/copies/lineage.ts';
import { joinAdvice, textOf } from '../../../../lib/util/advice.ts';
import { at, detailOf, lineOf, MAC, probeOf } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const [ADDRESS, OTHER_MAC] = ['10.0.0.53', 'BC:24:11:00:09:99'];
const conflict = (): World => world().dies('pve1').answers('dns', 'refused');

interface Row {
  readonly is: 'the responder' | 'only named' | 'ignored';
  readonly detail?: Partial<GuestDetail>;
  readonly mac?: string | null;
  readonly but?: (w: World) => unknown;
}

const TABLE: Readonly<Record<string, Row>> = {
  'a guest with the address and the MAC address': { is: 'the responder' },
  'a guest that has the address by DHCP': { is: 'the responder', detail: { ips: [] } },
  'a guest with another MAC address': { is: 'only named', mac: 'BC:24:11:00:08:88' },
  'a guest, if the MAC address is unknown': { is: 'only named', mac: null },
  'a stopped guest': { is: 'only named', but: (w) => (w.node('pve2').netstat = []) },
  'a guest on an offline node': { is: 'only named', but: (w) => (w.node('pve2').online = false) },
  'a guest, if the own config was never read': {
    is: 'only named',
    but: (w) => w.record('dns', { identity: null }),
  },
  'a guest with neither': { is: 'ignored', detail: { ips: [] }, mac: MAC },
  'a clone with the same MAC address': { is: 'ignored', detail: { macs: [MAC] }, mac: MAC },
  'a guest on the vmid of a copy': { is: 'ignored', detail: { vmid: 1_000_101 } },
  'a guest with the notes of a copy': { is: 'ignored', detail: { description: formatLineage(lineOf()) } },
};

for (const [what, { is, detail: patch, mac = OTHER_MAC, but }] of Object.entries(TABLE))
  test(`${what} is ${is}`, () => {
    const w = conflict();
    const detail = { ...detailOf('pve2', 104, { hostname: 'tools', macs: [OTHER_MAC] }), ...patch };
    w.node('pve2').netstat?.push(detail.vmid);
    but?.(w);
    const { inventory, observation, state, view, now } = w;
    const otherGuests = otherGuestsAt(w.container(), state.containers['dns'], { address: ADDRESS, mac }, [
      { view, detail },
    ]);
    const probes = [{ ...probeOf('refused'), otherGuests }];
    observation.probes['dns'] = probes;
    const situation = { inventory, observation, state, now };
    const copy = at('pve1/101@0');
    assert.equal(responseFrom(copy, situation, new Set()) === null, is === 'the responder');
    w.reads('pve1', 'off', 'manual');
    const { level, rests, raise } = proofOf({ ...situation, copy, probes });
    assert.equal(level, 0);
    assert.equal(rests.join().includes('CT 104 (tools) on pve2'), is !== 'ignored');
    assert.equal(textOf(joinAdvice(raise, ',')).includes('`pct stop 104` on pve2'), is !== 'ignored');
    assert.equal(rests.join().includes('another device may have'), is !== 'the responder');
    assert.equal(
      stopOtherGuests([...probes, ...probes], observation).length,
      stopOtherGuests(probes, observation).length,
    );
  });

for (const [what, addresses, change] of [
  ['only the address responds', [ADDRESS], () => undefined],
  ['nothing responds', [], (w: World) => w.answers('dns', 'silent')],
  ['the node responds to ping', [], (w: World) => (w.node('pve1').pingAnswers = true)],
  ['a copy has just been started', [], (w: World) => w.copy({}, 'running', false)],
] as const)
  test(`other guests are ${addresses.length === 0 ? 'not ' : ''}read if ${what}`, () => {
    const w = conflict().but(change);
    assert.deepEqual(
      unexplainedAddresses(w.container(), w.state.containers['dns'], w.observation),
      addresses,
    );
  });
