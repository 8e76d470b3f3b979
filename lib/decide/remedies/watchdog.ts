/** The advice to disarm the HA watchdogs, which is right only before network work or without a spare vote. Pure. */

import type { State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, type Advice, type Step } from '../../util/advice.ts';

/** Whether the cluster would keep quorum without any one of its nodes, as last read. */
export function hasSpareVote({ neededVoters }: Pick<State, 'neededVoters'>, cluster: string): boolean {
  return (neededVoters?.[cluster] ?? []).length === 0;
}

export function beforeNetworkWork(cluster?: string): Advice {
  return advice`before network work, run ${disarmStep(cluster)}`;
}

export function disarmStep(cluster?: string): Step {
  return proxwarden('fence disarm', cluster);
}

/** Null while the cluster can lose any one node. */
export function disarmWithoutSpareVote(state: Pick<State, 'neededVoters'>, cluster: string): Advice | null {
  if (hasSpareVote(state, cluster)) return null;
  return advice`run ${{ ...disarmStep(cluster), subject: cluster }}. Until you arm the watchdogs again, a failover that relies on them needs your confirmation, and Proxmox HA starts and recovers no guest`;
}
