/** Part of `uninstall` with a state on pmxcfs: the other nodes continue, and the last one cleans up. */

import { existsSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Invocation } from '../../../cli/command.ts';
import type { CommonArgs } from '../../../cli/locate/directories.ts';
import { connectCluster } from '../../../cli/open/connect.ts';
import { settleWithoutSession } from '../../../cli/open/local-record.ts';
import { withSession, type Session } from '../../../cli/session.ts';
import { printErr, printWarnings } from '../../../cli/terminal/print.ts';
import { isSharedInventory } from '../../../inventory/read/shared-inventory.ts';
import { readText } from '../../../state/directory/durable.ts';
import { hasQuorum } from '../../../state/directory/members.ts';
import { installedNodes, unregisterNode } from '../../../state/installed-nodes.ts';
import { removeBlock } from '../../../state/on-nodes/datacenter-notes.ts';
import { removeMarker } from '../../../state/on-nodes/lone-record.ts';
import { hasEarlierFormat, openState } from '../../../state/store.ts';
import { isClusterFsRunning, LOCAL_COPY, SHARED_CONFIG } from '../../../system/shared-files.ts';
import { CLUSTER_FS, isOnClusterFs } from '../../../util/cluster-files.ts';
import { BlockedError } from '../../../util/errors.ts';
import { listed } from '../../../util/text.ts';
import { localCluster } from '../install/nodes/local-cluster.ts';
import { ownCluster } from '../install/nodes/own-cluster.ts';
import { removeBootHolds, whyHoldsStay } from './boot-hold.ts';
import { PROXWARDEN_USER } from './init/access/privileges.ts';
import { localHostName } from './init/connect/local-node.ts';
import { nameLeftovers, orWarn } from './leftovers.ts';

/** Outlasts the lock of a process that was killed. */
const NOTES_LOCK_MS = 130_000;

/** The other members of the cluster that run ProxWarden with this state. */
export function otherInstalledNodes(state: string, { runtime }: Invocation): string[] {
  const local = isOnClusterFs(state) && existsSync(state) ? localCluster() : null;
  if (local === null) return [];
  return installedNodes(openState(state, runtime).read()).filter(
    (node) => node !== local.self && local.members.some(({ name }) => name === node),
  );
}

/** If this node cannot leave, it throws BlockedError, or returns false if forced. */
export function isLastNode(state: string, force: boolean, invocation: Invocation): boolean {
  const obstacle = obstacleToLeave(state, invocation);
  if (obstacle === null) return otherInstalledNodes(state, invocation).length === 0;
  if (force) return false;
  throw new BlockedError(`the service was not removed, because ${obstacle.why}`, {
    hint: `try again ${obstacle.when}, or run \`proxwarden uninstall --force\``,
  });
}

/**
 * After the last poll, which would register this node again. Returns whether no node remains. That is read afterwards,
 * so that one of two nodes that leave together is the last.
 */
export async function leaveNodes(state: string, invocation: Invocation): Promise<boolean> {
  const { io, runtime, signal } = invocation;
  await settleWithoutSession(state, invocation);
  // It contains copies of the secrets. Without it, the boot hold ignores a marker.
  rmSync(dirname(LOCAL_COPY), { recursive: true, force: true });
  const obstacle = obstacleToLeave(state, invocation);
  if (obstacle !== null) {
    printWarnings(io, [
      `the cluster still expects polls from this node; run \`proxwarden uninstall\` again ${obstacle.when}`,
    ]);
    return false;
  }
  removeMarker(localHostName(runtime));
  const store = openState(state, runtime);
  await unregisterNode(store, localHostName(runtime));
  const remaining = otherInstalledNodes(state, invocation);
  if (remaining.length > 0)
    printErr(
      io,
      `ProxWarden still protects the cluster from ${listed(remaining)}. This node keeps its boot hold.`,
    );
  else
    await orWarn('remove the status from Datacenter > Notes, so delete it there', invocation, () =>
      removeBlock(store.local, { clock: runtime.clock, signal, limitMs: NOTES_LOCK_MS }),
    );
  return remaining.length === 0;
}

/** Null: this node can write the shared state. */
function obstacleToLeave(state: string, invocation: Invocation): { why: string; when: string } | null {
  if (!isClusterFsRunning() || !hasQuorum()) return { why: 'this node has no quorum', when: 'with quorum' };
  return hasEarlierFormat(state) && otherInstalledNodes(state, invocation).length > 0
    ? { why: 'an upgrade is unfinished', when: 'after `proxwarden install --all-nodes`' }
    : null;
}

export async function cleanUpAfterLastService(args: CommonArgs, invocation: Invocation): Promise<void> {
  const { io } = invocation;
  await orWarn('clean up the cluster', invocation, () =>
    withSession(args, invocation, { despiteBroken: true, quiet: true }, async (session) => {
      await nameLeftovers(session);
      if (!isSharedInventory(session.inventory.dir)) return;
      await removeOwnHolds(session);
      printErr(
        io,
        `The inventory and its API token remain in ${SHARED_CONFIG}. \`proxwarden uninstall --cluster\` revokes the token; without ProxWarden, use Datacenter > Permissions.`,
      );
    }),
  );
}

async function removeOwnHolds({ inventory, invocation }: Session): Promise<void> {
  const local = localCluster();
  const cluster = local === null ? undefined : ownCluster(inventory, local);
  if (cluster === undefined) return;
  const { api, tokenId } = await connectCluster(cluster, invocation);
  try {
    // No token may list the tokens of its user.
    const tokens = (readText(`${CLUSTER_FS}/user.cfg`) ?? '').match(/(?<=^token:)[^:]+/gm) ?? [];
    const others = tokens.filter((id) => id !== tokenId && id.startsWith(`${PROXWARDEN_USER}!`));
    const done = await removeBootHolds(cluster, api, invocation, await whyHoldsStay(api, others, invocation));
    if (done.length > 0) printErr(invocation.io, `Removed the boot hold on ${listed(done)}.`);
  } finally {
    await api.close();
  }
}
