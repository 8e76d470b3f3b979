/** The advice to disarm the HA watchdogs, which is right only before network work or without a spare vote. Pure. */

import type { Advice } from '../../model/remedy.ts';
import type { State } from '../../model/state/state.ts';

/** Whether the cluster would keep quorum without any one of its nodes, as last read. */
export function hasSpareVote({ neededVoters }: Pick<State, 'neededVoters'>, cluster: string): boolean {
  return (neededVoters?.[cluster] ?? []).length === 0;
}

export function beforeNetworkWork(cluster?: string): string {
  return `before network work, run \`${disarmCommand(cluster)}\``;
}

export function disarmCommand(cluster?: string): string {
  return `proxwarden fence disarm${cluster === undefined ? '' : ` ${cluster}`}`;
}

/** Null while the cluster can lose any one node. */
export function disarmWithoutSpareVote(state: Pick<State, 'neededVoters'>, cluster: string): Advice | null {
  if (hasSpareVote(state, cluster)) return null;
  const command = disarmCommand(cluster);
  return {
    text: `run \`${command}\`. Until you arm the watchdogs again, a failover that relies on them needs your confirmation, and Proxmox HA starts and recovers no guest`,
    remedies: [{ kind: 'disarm', subject: cluster, command }],
  };
}
