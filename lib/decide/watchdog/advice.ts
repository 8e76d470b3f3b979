/** What the owner is told about fencing with the HA watchdog, in `init`, `doctor` and alerts. Pure. */

import { isAtLeast } from '../../model/cluster/node-version.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import { sentinelsIn } from '../../model/cluster/sentinel.ts';
import type { BackupJob, JobChange } from '../../model/cluster/storage.ts';
import type { State } from '../../model/state/state.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { shellStep, toRun } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { listed } from '../../util/text.ts';
import { supportsHaRules } from '../copies/ha-guard.ts';
import { hasSpareVote } from '../remedies/watchdog.ts';

export function resetWarning(nodes: readonly string[]): string {
  const effect = nodes.length === 1 ? 'resets with all its guests' : 'reset with all their guests';
  return `if the network is down for about a minute, ${listed(nodes, Infinity)} ${effect}`;
}

export const QDEVICE_RISK =
  'a reset node stays on with outdated configs. While the other node reboots, the QDevice can give it quorum. Unless ProxWarden polls within three minutes, it then starts its originals with old data';

export const FASTER_POLLS = toRun(proxwarden('install', [], { every: '10s' }));

/** `needed`: the nodes without any one of which the cluster has no quorum. */
export function noSpareVoteWarning(needed: readonly string[]): string {
  return `if ${needed.join(' or ')} reboots or fails now, the cluster loses quorum, and the watchdogs reset the remaining nodes with all their guests`;
}

export function rearmingAdvice(state: Pick<State, 'neededVoters'>, cluster: string): Advice {
  const when = hasSpareVote(state, cluster) ? 'after any network work' : 'once the missing vote is back';
  return advice`${when}, run ${proxwarden('fence arm', cluster)}`;
}

/** Null: no node is newer than the measured versions. */
export function unmeasuredWarning({ version, nodes }: ClusterView): string | null {
  const newer = [version, ...nodes.map((node) => node.version?.text)].find((text) =>
    isAtLeast(text ?? undefined, '9.3'),
  );
  return newer == null ? null : `watchdog fencing was measured up to Proxmox VE 9.2, and not on ${newer}`;
}

/** How to arm the watchdog of an online node. */
export function armingAdvice({ cluster, version, lrms, ha, nodes }: ClusterView, node: string): Advice {
  if (lrms?.disarm !== undefined) return toRun(proxwarden('fence arm', cluster));
  if (nodes.some(({ name, maintenance }) => name === node && maintenance === true))
    return advice`after the maintenance, run ${shellStep(`ha-manager crm-command node-maintenance disable ${node}`, 'none')}`;
  if (!supportsHaRules(version ?? ''))
    return 'add a smart plug; on Proxmox VE 8, the watchdog is armed only while Proxmox HA runs a guest on this node';
  const setup = toRun(proxwarden('init', [], { watchdog: true, cluster }));
  return sentinelsIn(ha).some((sentinel) => sentinel.node === node)
    ? advice`${setup}, which repairs the setup`
    : advice`${setup}, or remove ha-watchdog from the inventory`;
}

/** The changes that keep sentinels out of jobs for all guests. A backup in stop mode would fail. */
export function sentinelExclusions(jobs: readonly BackupJob[], vmids: readonly number[]): JobChange[] {
  return jobs.flatMap(({ id, byVmid, pool, excluded = [] }) => {
    const missing = byVmid || pool !== null ? [] : vmids.filter((vmid) => !excluded.includes(vmid));
    return missing.length === 0
      ? []
      : [{ id, isNew: false, params: { exclude: [...excluded, ...missing].join(',') } }];
  });
}
