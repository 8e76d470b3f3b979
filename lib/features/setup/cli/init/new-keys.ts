/** Release 0.1.0 rejects an inventory with a key that it does not know, and then stops following that inventory. */

import { existsSync } from 'node:fs';
import { isSharedInventory } from '../../../../inventory/read/shared-inventory.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { installedNodes, releaseOn } from '../../../../state/installed-nodes.ts';
import { openState } from '../../../../state/store.ts';
import { listed } from '../../../../util/text.ts';
import { remoteOf } from '../../install/git.ts';
import { localHostName } from './connect/local-node.ts';
import type { InitContext } from './types.ts';

/** Whether every host that shares the inventory is known to accept such a key. Prints what has to be upgraded. */
export function mayWriteNewKey(
  key: string,
  { mutual }: Pick<Inventory, 'mutual'>,
  {
    dir,
    stateDir,
    invocation: { runtime },
    log,
  }: Pick<InitContext, 'dir' | 'stateDir' | 'log'> & {
    readonly invocation: Pick<InitContext['invocation'], 'runtime'>;
  },
): boolean {
  const state = existsSync(stateDir) ? openState(stateDir, runtime).read() : { runners: {} };
  const unknown = [
    ...installedNodes(state).filter(
      (node) => node !== localHostName(runtime) && releaseOn(state, node) === undefined,
    ),
    // The nodes of a pair share no state.
    ...(mutual === undefined ? [] : ['the other node']),
  ];
  const upgrade = isSharedInventory(dir)
    ? 'To upgrade, run `proxwarden install --all-nodes`, and then `proxwarden init` again.'
    : 'Install this version there, then add the key manually.';
  if (unknown.length > 0)
    log(
      `\`${key}\` was not added, because ProxWarden on ${listed(unknown)} may be older than 0.2.0. ${upgrade}`,
    );
  else if (remoteOf(dir) !== null) log(ciNote(key));
  return unknown.length === 0;
}

/** For an inventory that got such keys before it had a repository. */
export function ciNotes({ to, showInProxmox }: Inventory['notify']): string[] {
  return [
    ...(to.some(({ via }) => via.kind === 'proxmox') ? ['proxmox'] : []),
    ...(showInProxmox === undefined ? [] : ['notify.showInProxmox']),
  ].map(ciNote);
}

function ciNote(key: string): string {
  return `\`${key}\` needs ProxWarden 0.2.0, also in CI. Upgrade it there if it is older.`;
}
