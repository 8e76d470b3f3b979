/**
 * Plays the walkthrough on three nodes of a lab, with the inventory that its `init` writes, and compares the output with
 * the page. `UPDATE_DOCS=1 npm test -- docs/walkthrough` rewrites the output below each comment: review the change.
 */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as z from 'zod';
import { editInventory } from '../../../lib/cli/edit-inventory.ts';
import { withMembers } from '../../../lib/features/setup/install/nodes/own-cluster.ts';
import { loadInventory } from '../../../lib/inventory/load.ts';
import type { Stage } from '../../scenarios/harness/stage.ts';
import { assertCurrent, executed, transcriptOf, type OpenStage } from './transcripts.ts';

const FILE = 'docs/walkthrough.md';
const PAGE = readFileSync(FILE, 'utf8');

const INIT = [
  'as pve1',
  'reply /Address of one node/ 10.0.0.11',
  'reply /Password of root/ PASSWORD',
  'reply /Where should alerts/ ntfy',
  'reply /URL of the topic/ TOPIC',
  'reply /fingerprint match|Enable the buttons/ yes',
  'run init',
];
const QUESTION = /[?)] [[(]|\(not shown\):$|^Address of|^Press Enter/;
/** A real node knows its certificate, and the installation on all nodes includes the other two. */
const ONLY_IN_THE_LAB = /fingerprint match|boot hold|Install the service/;

/** The page has the dialogue of a real node. The lab must ask the same questions, and print the other lines too. */
function assertSameDialogue(printed: readonly string[]): void {
  const [, dialogue = ''] = /\$ proxwarden init\n(.*?)\n```/s.exec(PAGE) ?? [];
  const shown = dialogue.split('\n').filter((line) => line !== '…');
  const asOnANode = printed
    .filter((line) => shown.includes(line) || (QUESTION.test(line) && !ONLY_IN_THE_LAB.test(line)))
    .map((line) => line.replace(/, for example (\S+): \1$/, ': [$1]').replace(/ no$/, ''));
  assert.deepEqual(shown, asOnANode);
}

/** All endpoints of a stage present one certificate, so `init` has not pinned those of the nodes. */
async function pinNodes(stage: Stage, file: string): Promise<void> {
  const { data } = z
    .object({ data: z.array(z.object({ ssl_fingerprint: z.string() })) })
    .parse(JSON.parse(await stage.run(stage.lab.admin('GET', '/nodes', []))));
  editInventory(
    data.map((node) => ({ file, path: ['api', 'tls', 'fingerprint'], append: node.ssl_fingerprint })),
  );
}

/** Runs `init`, which may install nothing here, and adds the effects of the installation on all nodes. */
async function setUp(lab: OpenStage): Promise<void> {
  const [init] = await transcriptOf(INIT, lab);
  assertSameDialogue(init?.lines ?? []);
  const { folder, network } = lab.stage;
  const members = [...network.nodes].map(([ip, name]) => ({ name, ip, isOnline: true }));
  const cluster =
    loadInventory(join(folder, 'inventory')).clusters['home'] ?? assert.fail('init wrote no inventory');
  const local = { name: cluster.name, self: 'pve1', members };
  writeFileSync(cluster.file, withMembers(readFileSync(cluster.file, 'utf8'), cluster, local));
  await pinNodes(lab.stage, cluster.file);
  writeFileSync(join(folder, 'inventory', 'home-status.yaml'), 'notify: { showInProxmox: true }\n');
  await transcriptOf(
    members.map(({ name }) => `boot hold of ${name} installed`),
    lab,
  );
}

test('the walkthrough shows the real output of its commands, and the real notifications', async () => {
  assertCurrent(FILE, await executed(PAGE, 'test/integration/docs/walkthrough', setUp));
});
