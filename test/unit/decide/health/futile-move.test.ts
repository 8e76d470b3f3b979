import assert from 'node:assert/strict';
import { test } from 'node:test';
import { whyMoveIsFutile } from '../../../../lib/decide/health/futile-move.ts';
import { copyOf } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

/** The guest reports the address that its check uses. */
const running = (how: 'silent' | 'refused'): World =>
  world()
    .answers('dns', how)
    .changeDetail('pve1', 101, { reportedIps: ['10.0.0.53'] });

const causeOf = (w: World): string | undefined =>
  whyMoveIsFutile(w.container(), copyOf({ node: 'pve1', vmid: 101 }), w)?.cause;

test('silence at an address that the guest has is blamed on the network, and a refusal is not', () => {
  assert.equal(causeOf(running('silent')), 'filtered');
  assert.equal(causeOf(running('refused')), undefined);
  assert.equal(causeOf(world().answers('dns', 'silent')), undefined);
});

test('a move may help if that subnet responds only on other nodes', () => {
  assert.equal(causeOf(running('silent').but((w) => void (w.node('pve1').ip = '10.0.9.11'))), undefined);
});
