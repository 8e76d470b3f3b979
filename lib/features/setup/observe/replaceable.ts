/** Finds the directories of storages in which a user other than root could replace a new storage. Read-only. */

import type { NodeStorage } from '../../../decide/backups/keepers.ts';
import { shellOutput, type ShellReadDeps } from '../../../observe/nodes/shell-reads.ts';
import type { PveApi } from '../../../pve/api.ts';
import { BlockedError } from '../../../util/errors.ts';
import type { Storages } from '../../keeper/decide/layout.ts';
import { readShellAddresses } from './placed-guests.ts';

/** Throws BlockedError if the root shell of a node fails, and PveError. */
export async function readReplaceable(
  api: PveApi,
  { views, definitions }: Storages,
  deps: ShellReadDeps & { readonly signal: AbortSignal },
): Promise<NodeStorage[]> {
  const found: NodeStorage[] = [];
  for (const at of (await readShellAddresses(api, deps.signal)).nodes) {
    const candidates = views.flatMap(({ node, storage, active, shared }) => {
      const path = definitions.find((each) => each.storage === storage)?.mount.path;
      return node === at.node && active && !shared && path !== undefined ? [{ node, storage, path }] : [];
    });
    if (candidates.length === 0) continue;
    const directories = candidates.map(({ path }) => path);
    const output = await shellOutput(deps, at, { kind: 'find-replaceable', directories });
    if (output === null)
      throw new BlockedError(`the root shell on ${at.node} does not work`, {
        hint: 'run `proxwarden doctor`',
      });
    found.push(...candidates.filter((_, index) => output.split('\n').includes(String(index))));
  }
  return found;
}
