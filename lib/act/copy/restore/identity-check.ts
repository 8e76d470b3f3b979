/**
 * Proxmox VE 9.3 refuses to overwrite a guest with a backup that has another uid. A copy gets a new uid while its
 * original exists, so every failback meets that check (docs/dev/proxmox.md, “Proxmox VE 9.3”).
 */

import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import { nodeKey } from '../../../model/cluster/node-key.ts';
import { isAtLeast } from '../../../model/cluster/node-version.ts';
import type { PveApi } from '../../../pve/api.ts';
import { hasUid } from '../../../pve/replies/parse.ts';
import type { OperationContext } from '../../operation/steps.ts';

const IDENTITIES_SINCE = '9.2.33';

/** Whether the node compares uids when it overwrites that guest. Throws PveError. */
export async function checksIdentity(
  { state, signal }: OperationContext,
  api: PveApi,
  { node, vmid }: { readonly node: string; readonly vmid: number },
  archived: ArchivedConfig,
): Promise<boolean> {
  const version = state.read().nodeVersions[nodeKey({ cluster: api.cluster, node })];
  if (isAtLeast(version?.text, IDENTITIES_SINCE)) return true;
  // The version is read hourly, and the node's guest packages can be newer than it shows.
  return archived.hasUid === true && hasUid(await api.config(node, vmid, { signal }));
}
