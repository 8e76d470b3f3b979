/** Lets the service use what `init` has added to the inventory. */

import { loadValidParts } from '../../../../../inventory/load.ts';
import { hasLocalShell } from '../../../../../model/inventory/local-shell.ts';
import { directoryOwner } from '../../../../../state/directory/owner.ts';
import { installedServiceFile, readService } from '../../../../sync/observe/service.ts';
import { shareFiles } from '../../../install/access.ts';
import { userName } from '../../../install/users.ts';
import type { InitContext } from '../types.ts';

/** Gives the owner of the state the new tokens and keys. Throws FailedError. */
export async function shareWithService({
  dir,
  stateDir,
  invocation: { runtime, runAs },
}: InitContext): Promise<void> {
  const owner = runAs === undefined ? null : directoryOwner(stateDir);
  const user = owner === null ? null : await userName(runtime, owner.uid);
  if (user === null) return;
  const inventory = loadValidParts(dir, runtime);
  if (!hasLocalShell(inventory)) await shareFiles(runtime, user, inventory);
}

/** Whether `install` must run again, because the service is sandboxed or unprivileged, and has `shell: local`. */
export async function serviceLacksRoot({
  dir,
  invocation: { runtime, runAs },
}: InitContext): Promise<boolean> {
  const file = runAs === undefined ? undefined : installedServiceFile(dir);
  if (file === undefined || !hasLocalShell(loadValidParts(dir, runtime))) return false;
  return !(await readService(file, runtime.env)).isPrivileged;
}
