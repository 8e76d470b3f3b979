/** Tests that `uninstall --cluster` removes the lines of a mutual pair's instances from the notes of the guests. */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { EXIT } from '../../../lib/util/errors.ts';
import { guest, LOCAL, serverOn, twoNodes } from './init-two-nodes-stage.ts';

const storages = [LOCAL, serverOn('pve1'), serverOn('pve2')];
const HOME = {
  pve1: { storages, containers: [guest('pve1', 100, 'web', 'http 10.0.0.21:80')] },
  pve2: { storages, containers: [guest('pve2', 100, 'db', 'tcp 10.0.0.22:5432')] },
};
type Node = keyof typeof HOME;

async function mutualPair(t: TestContext) {
  const { run, flags, folder, rootOn, clock } = twoNodes(t, HOME, 'pve1');
  await run(`init ${flags()} --pair mutual`);
  return {
    run,
    folder,
    setNotes: (node: Node, description: string) =>
      clock.run(rootOn(node).setConfig(node, 100, { description })),
    notesOn: async (node: Node) =>
      (await clock.run(rootOn(node).guestDetail(node, 100))).description.trimEnd(),
    uninstall: (node: string) =>
      run(`uninstall --cluster ${node} --yes --password-file ${folder}/${node}.password`),
  };
}

test('the notes on both nodes are as before', async (t) => {
  const { run, setNotes, notesOn, uninstall } = await mutualPair(t);
  await setNotes('pve1', 'Ask before an update.');
  await run('check-and-failover');
  assert.match(await notesOn('pve1'), /proxwarden-instance: cluster=pve1/);
  await setNotes('pve2', 'proxwarden-instance: cluster=pve2 inventory=0 at=1');
  for (const node of ['pve1', 'pve2']) {
    const { code, output } = await uninstall(node);
    assert.equal(code, EXIT.ok, output);
  }
  assert.deepEqual([await notesOn('pve1'), await notesOn('pve2')], ['Ask before an update.', '']);
});

test('a host that did not create the token removes the line too, but not a claim', async (t) => {
  const { folder, setNotes, notesOn, uninstall } = await mutualPair(t);
  rmSync(`${folder}/state/made.json`);
  const claim = 'proxwarden-instance: cluster=pve2 inventory=0 at=1 operation=op-20261122T120000-554fd3';
  await setNotes('pve1', 'proxwarden-instance: cluster=pve1 inventory=0 at=1');
  await setNotes('pve2', claim);
  assert.match((await uninstall('pve1')).output, /The token is kept[^]*removed: .*line.* of CT 100/);
  assert.match(
    (await uninstall('pve2')).output,
    /CT 100 on pve2 keeps [^]*554fd3[^]*delete the line under Notes/,
  );
  assert.deepEqual([await notesOn('pve1'), await notesOn('pve2')], ['', claim]);
});
