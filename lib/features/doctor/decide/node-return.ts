/**
 * Checks whether each guest's original would start beside its copy when a failed node recovers, and for how long both
 * could run. Pure.
 */
import { guestCommand } from '../../../model/cluster/guest-kind.ts';
import { formatDuration } from '../../../util/units.ts';
import { autostartBlockObstacle } from '../../../decide/proof/autostart-block.ts';
import { splitBrainExposures, reactionMs, type Exposure } from './split-brain-exposure.ts';
import type { State } from '../../../model/state/state.ts';
import type { DoctorFinding, Subject } from './facts.ts';
import { finding, type ClusterContext, type GuestContext } from './context.ts';

export function checkNodeReturn(
  cluster: ClusterContext,
  context: GuestContext,
  state: State,
  about: Subject,
): DoctorFinding[] {
  return [
    ...checkOriginalAutostart(cluster, context, about),
    ...checkPartitionRisk(cluster, context, about),
    ...checkManagedAutostart(context, about),
    ...checkLostOnboot(context, state, about),
  ];
}

function checkOriginalAutostart(
  { view, config }: ClusterContext,
  { guest, at, detail }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  // In a pair the plug keeps the original stopped (pair.ts).
  if (view === null || at === null || config.pair !== undefined) return [];
  const { failover, nodes } = guest;
  if (view.standalone && nodes.every(({ cluster }) => cluster === view.cluster)) return [];
  // Without its config the original can't start. storages-and-targets.ts checks whether the config can be moved.
  if (failover.identity === 'same-vmid') return [];
  const obstacle = autostartBlockObstacle(guest, view, at);
  if (obstacle === null || failover.autostart === 'proxwarden') return [];
  const accepted = failover.returnRisk === 'accepted';
  if (accepted && detail?.onboot !== true) return [];
  const most = `two copies could run for at most about ${formatDuration(reactionMs(guest))}, until the next run has stopped it`;
  const remedy =
    'failover.autostart: proxwarden (its onboot is off ahead of time, and ProxWarden starts it after a boot)';
  return [
    {
      ...finding(
        'onboot-unguarded',
        about,
        `its original ${detail?.onboot === true ? 'starts (onboot=1)' : 'could start'} when a dead node returns, and that can't be prevented: ${obstacle.why}${accepted ? `; the inventory accepts that (returnRisk: accepted): ${most}` : ', so a failover from a dead node is blocked'}`,
        accepted
          ? `${remedy} rules that out; else, when ${at.node} has died, unplug its network before you power it on`
          : `${obstacle.fix === null ? '' : `${obstacle.fix}, or set `}${remedy}`,
      ),
      level: accepted ? 'note' : 'fail',
    },
  ];
}

/** Reports guests that fail over only because the other nodes report their node offline. */
function checkPartitionRisk(
  { view }: ClusterContext,
  { guest, at, detail }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  if (view === null || at === null) return [];
  const exposure = splitBrainExposures(guest, at, view, detail?.onboot).find(
    ({ when }) => when === 'cut-off',
  );
  if (exposure === undefined) return [];
  return [
    finding(
      'two-copies',
      about,
      `if ${at.node} is cut off and lives, two copies run until its link is mended, and then for at most about ${formatDuration(exposure.ms)} more (proof: offline-accepted takes that risk)`,
      `a fence for ${at.node} and proof: stopped rule that out`,
    ),
  ];
}

function checkManagedAutostart({ guest, detail }: GuestContext, about: Subject): DoctorFinding[] {
  if (guest.failover.autostart !== 'proxwarden') return [];
  return [
    finding(
      'autostart-ours',
      about,
      `after a power cut nothing starts it but check-and-failover (autostart: proxwarden)${detail?.onboot === true ? '; it has onboot=1 still, and the next run turns that off' : ''}`,
      'see that this machine comes back by itself, and needs nothing that runs on the cluster',
    ),
  ];
}

/** Reports an onboot setting that a failover turned off and did not turn on again. */
function checkLostOnboot(
  { guest: { name }, at, detail }: GuestContext,
  state: State,
  about: Subject,
): DoctorFinding[] {
  if (state.containers[name]?.onbootOwed !== true || at === null || detail?.onboot !== false) return [];
  return [
    finding(
      'onboot-lost',
      about,
      `it had onboot=1 before its last failover and has onboot=0 now: after a boot of ${at.node} it stays down`,
      'the next check-and-failover turns it on once it runs and `ack` has been said; or do it yourself',
      [guestCommand(at, 'set', '--onboot 1')],
    ),
  ];
}

/** The text for a guest's line. */
export function exposureText(found: readonly Exposure[], node: string, hasBootRisk: boolean): string {
  const texts = found.map(({ when, ms }) =>
    when === 'returns'
      ? `two copies for at most about ${formatDuration(ms)} when ${node} returns`
      : when === 'unseen'
        ? `two copies only if ${node} is powered on unseen`
        : `two copies while ${node} is cut off, and at most about ${formatDuration(ms)} more`,
  );
  if (texts.length > 0) return texts.join(', ');
  return hasBootRisk ? `two copies only if ${node} boots with outdated configs` : 'never two copies';
}
