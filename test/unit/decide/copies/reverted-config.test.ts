import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copiesOf } from '../../../../lib/decide/copies/find-copies.ts';
import { copyOf, lineOf, MINUTE, NOW } from '../../../support/decide/parts.ts';
import { world, type World } from '../../../support/decide/world.ts';

const since = NOW - 10 * MINUTE;

/** pve1 has booted after a failback to CT 101, whose config lacks the line of that failback. */
const reverted = (): World =>
  world()
    .copy({}, 'stopped')
    .stops('pve1', 101)
    .record('dns', {
      current: copyOf({ node: 'pve1', vmid: 101, epoch: 2, phase: 'live', since }),
      lastHealthyAt: since,
    })
    .but((w) => {
      w.view.standalone = true;
      w.node('pve1').uptimeSeconds = 120;
    });

const addLine = (w: World, epoch: number) =>
  w.view.lineages.push({ node: 'pve1', vmid: 101, line: lineOf({ node: 'pve1', vmid: 101, epoch }) });

const ROWS: [string, (w: World) => unknown, boolean][] = [
  ['the node has booted without the line', () => null, true],
  ['the config has its line', (w) => addLine(w, 2), false],
  ['the copy has worked for minutes', (w) => w.record('dns', { lastHealthyAt: since + 2 * MINUTE }), false],
  ['the node has not booted since', (w) => (w.node('pve1').uptimeSeconds = 3_600), false],
  ['the copy runs', (w) => w.changeDetail('pve1', 101, { status: 'running' }), false],
  ['the node is in a cluster', (w) => (w.view.standalone = false), false],
];

for (const [name, change, isLost] of ROWS)
  test(`the config of a failback is ${isLost ? '' : 'not '}lost if ${name}`, () => {
    const w = reverted().but(change);
    const { unsettled } = copiesOf(w.container(), w.observation, w.state.containers['dns']);
    assert.equal(unsettled?.settledIn, isLost ? 'home' : undefined);
  });
