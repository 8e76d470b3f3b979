/** `init` creates a backup job without endangering existing backups, and adds a later guest only to a job that suits it. */

import assert from 'node:assert/strict';
import * as z from 'zod';
import { Sequence } from '../sequence.ts';

const Jobs = z.array(
  z.looseObject({
    id: z.string(),
    storage: z.string(),
    vmid: z.coerce.string().optional(),
    'prune-backups': z.record(z.string(), z.coerce.number()).optional(),
  }),
);
const Backups = z.array(z.looseObject({ protected: z.coerce.boolean().default(false) }));

export const backupJob = new Sequence(
  'backup-job',
  { topologies: ['three'], access: ['token'] },
  async ({ cluster, proxwarden, site, nodes: [home, other], createContainer, step, sleep }) => {
    const storage = site.storage.backup;
    const jobs = () => cluster.get('/cluster/backup', Jobs);
    const backUp = async (node: string, vmid: number): Promise<void> => {
      await cluster.call('POST', `/nodes/${node}/vzdump`, { vmid, storage, compress: 'zstd', remove: 0 });
      // An archive is named by the second.
      await sleep(1);
    };
    const protections = async (vmid: number): Promise<boolean[]> => {
      const path = `/nodes/${home}/storage/${storage}/content?content=backup&vmid=${vmid}`;
      return (await cluster.get(path, Backups)).map((backup) => backup.protected);
    };
    const again = () =>
      proxwarden.run([
        'init',
        '--endpoint',
        `https://${site.nodes[0]?.address ?? ''}:8006`,
        '--password-file',
        site.passwordFile,
        '--skip-ports',
        '--yes',
      ]);
    const web = await createContainer('web', { node: home });

    await step('the first job covers all guests, and an existing backup is protected', async () => {
      await backUp(home, web.vmid);
      await proxwarden.init();
      assert.deepEqual(await jobs(), []);
      await again();
      const [job] = await jobs();
      assert.deepEqual(
        [job?.id, job?.storage, job?.vmid, job?.['prune-backups']],
        ['proxwarden', storage, undefined, { 'keep-daily': 7, 'keep-weekly': 4 }],
      );
      assert.deepEqual(await protections(web.vmid), [true]);
    });

    await step('a job that suits a new guest is extended', async () => {
      await cluster.call('PUT', '/cluster/backup/proxwarden', { vmid: web.vmid });
      const db = await createContainer('db', { node: other });
      await again();
      assert.deepEqual(
        (await jobs()).map(({ vmid }) => vmid),
        [`${web.vmid},${db.vmid}`],
      );
    });

    await step('a weekly job is not extended, and no job prunes three existing backups unasked', async () => {
      await cluster.call('PUT', '/cluster/backup/proxwarden', { schedule: 'sun 01:00' });
      const [mail, old] = [
        await createContainer('mail', { node: other }),
        await createContainer('old', { node: other }),
      ];
      for (let count = 0; count < 3; count += 1) await backUp(other, old.vmid);
      await again();
      assert.equal((await jobs()).length, 1);
      assert.deepEqual(await protections(old.vmid), [false, false, false]);
      await cluster.call('POST', '/cluster/backup', {
        id: 'suite-old',
        vmid: old.vmid,
        storage,
        schedule: 'sat 01:00',
      });
      await again();
      assert.equal((await jobs()).find(({ id }) => id === 'proxwarden-2')?.vmid, String(mail.vmid));
    });
  },
);
