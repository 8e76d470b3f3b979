/** `init --rights` lets the token change a copy's bridge, but only if the inventory needs that. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseDocument } from 'yaml';
import {
  missingPrivilegeCommands,
  updateClusterPrivileges,
} from '../../../lib/features/setup/cli/init/access/update-privileges.ts';
import { init } from '../../../lib/features/setup/cli/init/init.ts';
import { rootStage } from './init-stage-root.ts';

test('VM.Config.Network is granted on /vms once a network has different bridges', async (t) => {
  const { initContext, passwordFile, root } = await rootStage(t);
  const context = initContext('first', { passwordFile, yes: true });
  const { file } = await init(context);
  const grantedWith = async (onPve2: string): Promise<boolean[]> => {
    const document = parseDocument(readFileSync(file, 'utf8'));
    document.setIn(['nodes', 'pve1', 'bridges'], { lan: 'vmbr0' });
    document.setIn(['nodes', 'pve2', 'bridges'], { lan: onPve2 });
    writeFileSync(file, document.toString());
    await updateClusterPrivileges(context);
    const [acl, roles] = [await root.accounts.acl(), await root.accounts.roles()];
    const { commands } = await missingPrivilegeCommands(context);
    return [
      acl.some(
        ({ path, role }) => path === '/vms' && roles.get(role)?.includes('VM.Config.Network') === true,
      ),
      commands.some((command) => /acl modify \/vms .*ProxWardenBridges/.test(command)),
    ];
  };
  assert.deepEqual(await grantedWith('vmbr0'), [false, false]);
  assert.deepEqual(await grantedWith('vmbr1'), [true, true]);
});
