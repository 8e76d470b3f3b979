/** An older release rejects an inventory with a key that it does not know, and then stops following that inventory. */

import { existsSync } from 'node:fs';
import { isSharedInventory } from '../../../../inventory/read/shared-inventory.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { installedNodes, releaseOn } from '../../../../state/installed-nodes.ts';
import { openState } from '../../../../state/store.ts';
import { listed } from '../../../../util/text.ts';
import { remoteOf } from '../../install/git.ts';
import { localHostName } from './connect/local-node.ts';
import type { InitContext } from './types.ts';

/** The release that introduced each key. */
const SINCE = {
  proxmox: '0.2.0',
  'notify.showInProxmox': '0.2.0',
  'backup.copy': '0.3.0',
  'backup.copy.nightly': '0.4.0',
  reply: '0.5.0',
  login: '0.5.0',
  follow: '0.5.0',
} as const;
type NewKey = keyof typeof SINCE;

/** Whether every host that shares the inventory is known to accept such a key. Prints what has to be upgraded. */
export function mayWriteNewKey(
  key: NewKey,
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
  const accepts = (node: string): boolean =>
    (releaseOn(state, node)?.version ?? '').localeCompare(SINCE[key], 'en', { numeric: true }) >= 0;
  const unknown = [
    ...installedNodes(state).filter((node) => node !== localHostName(runtime) && !accepts(node)),
    // The nodes of a pair share no state.
    ...(mutual === undefined ? [] : ['the other node']),
  ];
  const upgrade = isSharedInventory(dir)
    ? 'To upgrade, run `proxwarden install --all-nodes`, and then `proxwarden init` again.'
    : 'Install this version there, then add the key manually.';
  if (unknown.length > 0)
    log(
      `\`${key}\` was not added, because ProxWarden on ${listed(unknown)} may be older than ${SINCE[key]}. ${upgrade}`,
    );
  else if (remoteOf(dir) !== null) log(ciNote(key));
  return unknown.length === 0;
}

/** Whether each node runs a service that accepts `backup.copy.nightly`, or is about to get it. Prints what is missing. */
export function mayBackUpNightly(
  nodes: readonly string[],
  inventory: Pick<Inventory, 'mutual'>,
  context: InitContext,
): boolean {
  const { dir, stateDir, invocation, log } = context;
  const installed = existsSync(stateDir)
    ? installedNodes(openState(stateDir, invocation.runtime).read())
    : [];
  // A first setup ends with the installation on all nodes.
  const lacking =
    isSharedInventory(dir) && installed.length === 0 ? [] : nodes.filter((node) => !installed.includes(node));
  if (lacking.length === 0) return mayWriteNewKey('backup.copy.nightly', inventory, context);
  log(
    `ProxWarden makes no nightly backups, because its service does not run on ${listed(lacking)}. To change that, run \`proxwarden init --all-nodes\`.`,
  );
  return false;
}

/** For an inventory that got such keys before it had a repository. */
export function ciNotes({ to, showInProxmox }: Inventory['notify']): string[] {
  return [
    ...(to.some(({ via }) => via.kind === 'proxmox') ? (['proxmox'] as const) : []),
    ...(showInProxmox === undefined ? [] : (['notify.showInProxmox'] as const)),
  ].map(ciNote);
}

function ciNote(key: NewKey): string {
  return `\`${key}\` needs ProxWarden ${SINCE[key]}, also in CI. Upgrade it there if it is older.`;
}
