/** Steps that the sequences about the boot hold share. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { removeHoldCommand } from '../../lib/model/cluster/hold-files.ts';
import type { Context } from './sequence.ts';

/** After this time, a write to /etc/pve survives a power cut of all nodes. */
export const WRITEBACK_SECONDS = 35;

const Diagnosis = z.object({ findings: z.array(z.object({ id: z.string() })) });

/** Installs the hold as a user does: through the root shell, or by pasting the printed command on each node. */
export async function installHold({
  cluster,
  proxwarden,
  nodes,
  access,
  defer,
  until,
}: Context): Promise<void> {
  defer(async () => {
    for (const node of nodes)
      await until(`the hold is removed from ${node}`, async () => {
        await cluster.root(node, removeHoldCommand(), (lab) => lab.setBootHold(node, false));
        return true;
      });
  });
  const { stdout } = await proxwarden.run('init --boot-hold');
  if (access === 'token')
    for (const node of nodes) await cluster.root(node, stdout.trim(), (lab) => lab.setBootHold(node, true));
  const { findings } = await proxwarden.json('doctor', Diagnosis, { exit: [0, 3] });
  assert.deepEqual(
    findings.map(({ id }) => id).filter((id) => id.startsWith('boot-hold-')),
    access === 'token' ? ['boot-hold-unverified'] : [],
  );
}

/** Waits for the node's API, which takes about two minutes without quorum. */
export async function untilBooted({ cluster, until }: Context, node: string): Promise<void> {
  await until(`${node} has booted`, () => cluster.get('/version', z.object({}), node), { seconds: 300 });
}

/** Waits until a node without quorum has booted as far as its guests. */
export async function untilHeld(context: Context, node: string): Promise<void> {
  await untilBooted(context, node);
  await expectLog(context, node, 'waiting for quorum');
}

/** Waits for a line of the hold in this boot's journal. The lab has no journal. */
export async function expectLog(
  { cluster, until, isReal }: Context,
  node: string,
  text: string,
): Promise<void> {
  if (!isReal) return;
  await until(`the hold on ${node} logs "${text}"`, async () => {
    const journal = await cluster.root(node, 'journalctl -b -u pve-guests -o cat', () => undefined);
    return journal.split('\n').some((line) => line.startsWith(`boot hold: ${text}`));
  });
}
