/** The rules for a write that replaces a state of an earlier format. cli/open/upgrade.ts decides when the nodes convert. */

import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { nodeOfHost } from '../../model/cluster/node-key.ts';
import type { State } from '../../model/state/state.ts';
import { BlockedError } from '../../util/errors.ts';
import { fileFailure } from './durable.ts';
import { readMembership } from './members.ts';

/** Followed by a node's name. */
export const UPGRADED_PREFIX = 'upgraded.';

/** Why a command must not convert the state of all nodes; null: no other node uses it. */
export function conversionRefusal({ runners }: Pick<State, 'runners'>): BlockedError | null {
  const { node, online } = readMembership();
  const others = Object.entries(runners)
    .toSorted(([, a], [, b]) => b - a)
    .map(([host]) => nodeOfHost(host))
    .filter((name) => name !== node);
  if (others.length === 0) return null;
  const working = others.find((name) => online.includes(name));
  return working === undefined
    ? new BlockedError(`${node} has been upgraded, and has not taken over the state yet`, {
        hint: 'run `proxwarden check-and-failover`, which does that or names the obstacle, then repeat the command',
      })
    : new BlockedError(`${node} has been upgraded, and waits while an older ProxWarden works on ${working}`, {
        hint: `run the command on ${working}, or first finish the upgrade with \`proxwarden install --all-nodes\``,
      });
}

/** Removes the files that only a state of an earlier format needs. Throws StateError. */
export function removeLeftovers(folder: string): void {
  try {
    for (const name of readdirSync(folder))
      if (name === 'kinds.json' || name.startsWith(UPGRADED_PREFIX))
        rmSync(join(folder, name), { force: true });
  } catch (error) {
    throw fileFailure(folder, `clean up ${folder}`, error, 'the state was written');
  }
}
