/** The README's first command, answered at a terminal. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import * as z from 'zod';
import { Sequence } from '../sequence.ts';

const Drills = z.array(z.object({ kind: z.string(), status: z.string() }));

export const firstSteps = new Sequence('first-steps', { access: ['token'] }, async (t) => {
  const { cluster, proxwarden, site } = t;
  const [home] = t.nodes;
  const web = await t.createContainer('web', { node: home });
  const password = readFileSync(site.passwordFile, 'utf8').replace(/\n$/, '');

  await t.step('init creates a backup job and tests a restore', async () => {
    const { output } = await proxwarden.run(['init', '--token-file', proxwarden.tokenFile], {
      // Only root is offered the service. For other users, `init` fails because it cannot install it.
      exit: process.geteuid?.() === 0 ? 0 : 1,
      answers: [
        // Nothing may be installed on this machine. For the same reason, no pattern matches every question.
        [/Install the|Show the command|Add smart plugs|Restart failed guests/, 'no'],
        [/Where should alerts go/, 'none'],
        [/Address of one node/, site.nodes[0]?.address ?? ''],
        [/Does the fingerprint match/, 'yes'],
        [/Password of root/, password],
        [/Backup storage/, site.storage.backup],
        [/Storage for restored disks/, site.storage.local],
        [/Apply these changes|Create the|Fix this now|Run the test restore/, 'yes'],
      ],
    });
    assert.ok(!output.includes(password));
    assert.deepEqual(await cluster.column('/cluster/backup', 'storage'), [site.storage.backup]);
    const operations = await proxwarden.json('history', Drills);
    assert.ok(operations.some(({ kind, status }) => kind === 'drill' && status === 'done'));
    await web.expect({ node: home, vmid: web.vmid });
  });

  await t.step('uninstall --cluster', async () => {
    const answers = [
      [/Password of root/, password],
      [/Proceed with the removal/, 'yes'],
    ] as const;
    await proxwarden.run('uninstall --cluster', { answers });
    assert.ok(!(await cluster.column('/access/users', 'userid')).includes('proxwarden@pve'));
  });

  await t.step('a new installation is not blocked by the tasks of the previous token', async () => {
    for (const path of [proxwarden.stateDirectory, proxwarden.inventoryDirectory, proxwarden.tokenFile])
      rmSync(path, { recursive: true });
    await t.sleep(2);
    await proxwarden.init();
    await proxwarden.run(['uninstall', '--cluster', '--yes', '--password-file', site.passwordFile]);
  });
});
