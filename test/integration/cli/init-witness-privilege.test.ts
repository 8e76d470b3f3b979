import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { parseDocument, stringify } from 'yaml';
import {
  missingPrivilegeCommands,
  updateClusterPrivileges,
} from '../../../lib/features/setup/cli/init/access/update-privileges.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { rootStage } from './init-stage-root.ts';

const plug = (host: string): unknown => ({ fence: [{ shelly: { host, gen: 2 } }] });

test('--rights grants and prints Sys.AccessNetwork only for a node of a pair', async (t) => {
  const { root, initContext, passwordFile } = await rootStage(t);
  const { file, text } = await init(initContext('first', { passwordFile }));
  const context = initContext('first', { passwordFile, yes: true, cluster: 'home' });
  const afterUpdate = async (): Promise<{ grants: unknown[]; isPrinted: boolean }> => {
    await updateClusterPrivileges(context);
    const roles = await root.accounts.roles();
    const { commands } = await missingPrivilegeCommands(context);
    return {
      grants: (await root.accounts.acl()).filter(({ role }) =>
        roles.get(role)?.includes('Sys.AccessNetwork'),
      ),
      isPrinted: commands.some((command) => command.includes('Sys.AccessNetwork')),
    };
  };
  assert.deepEqual(await afterUpdate(), { grants: [], isPrinted: false });

  const home = parseDocument(text);
  home.set('nodes', { pve1: plug('192.0.2.21') });
  home.set('pair', { nodes: ['home', 'cellar'], acceptRisk: 'unseen-power-on' });
  writeFileSync(file, home.toString());
  const api = { endpoints: ['https://192.0.2.12:8006'], token: 'env:TOKEN' };
  writeFileSync(
    join(dirname(file), 'cellar.yaml'),
    stringify({ cluster: 'cellar', api, nodes: { pve9: plug('192.0.2.22') } }),
  );
  assert.deepEqual(await afterUpdate(), {
    grants: [{ path: '/', role: 'ProxWardenWitness', propagate: true, who: 'proxwarden@pve' }],
    isPrinted: true,
  });
});
