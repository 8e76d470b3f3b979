/**
 * Checks whether each guest's original would start beside its copy when a failed node recovers, and for how long both
 * could run. Pure.
 */

import { autostartBlockObstacle } from '../../../../decide/proof/autostart-block.ts';
import { guestCommand } from '../../../../model/cluster/guest-kind.ts';
import type { State } from '../../../../model/state/state.ts';
import { textOf } from '../../../../util/advice.ts';
import { formatDuration } from '../../../../util/units.ts';
import { finding, type ClusterContext, type DoctorContext, type GuestContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { splitBrainExposures, reactionMs, type Exposure } from './split-brain-exposure.ts';

export function checkNodeReturn(
  cluster: ClusterContext,
  context: GuestContext,
  { inventory, clusters, facts }: DoctorContext,
  about: Subject,
): DoctorFinding[] {
  const found = [
    ...checkOriginalAutostart(cluster, context, clusters, about),
    ...checkPartitionRisk(cluster, context, about),
    ...checkManagedAutostart(context, about),
    ...checkLostOnboot(context, facts.state, about),
  ];
  // A mutual pair has one note for all guests that start in the same way (cluster/mutual-boot.ts).
  return found.filter(({ level }) => inventory.mutual === undefined || level !== 'note');
}

function checkOriginalAutostart(
  { view, config }: ClusterContext,
  { guest, at, detail }: GuestContext,
  clusters: readonly ClusterContext[],
  about: Subject,
): DoctorFinding[] {
  // In a pair the plug keeps the original stopped (cluster/pair.ts).
  if (view === null || at === null || config.pair !== undefined) return [];
  const { failover, nodes } = guest;
  if (view.standalone && nodes.every(({ cluster }) => cluster === view.cluster)) return [];
  // Without its config the original cannot start. storages-and-targets.ts checks whether the config can be moved.
  if (failover.identity === 'same-vmid') return [];
  const obstacle = autostartBlockObstacle(guest, view, at);
  if (obstacle === null || failover.autostart === 'proxwarden') return [];
  const accepted = failover.returnRisk === 'accepted';
  if (accepted && detail?.onboot !== true) return [];
  const most = `two copies could run for up to about ${formatDuration(reactionMs(guest))}, until the next run stops the original`;
  const remedy =
    'set failover.autostart: proxwarden (turns onboot off; ProxWarden starts the guest after a boot)';
  return [
    {
      ...finding(
        'onboot-unguarded',
        about,
        `the original ${detail?.onboot === true ? 'would start (onboot=1)' : 'could start'} when its failed node recovers, and cannot be kept stopped because ${obstacle.why}. ${accepted ? `The inventory accepts this (returnRisk: accepted), so ${most}` : 'A failover from a failed node would be blocked'}`,
        accepted
          ? `${remedy}, or disconnect ${at.node} from the network before you power it on after a failure`
          : ((view.standalone ? pairAdvice(clusters) : null) ??
              `${obstacle.fix === null ? '' : `${textOf(obstacle.fix)}, or `}${remedy}`),
      ),
      level: accepted ? 'note' : 'fail',
    },
  ];
}

/** The `init --pair` commands that the inventory allows; null: it has fewer than two stand-alone nodes. */
function pairAdvice(clusters: readonly ClusterContext[]): string | null {
  const standalone = clusters.filter(({ view }) => view?.standalone === true).length;
  if (standalone < 2) return null;
  const manual =
    '`proxwarden init --pair manual` (sets failover.autostart: proxwarden; you confirm each failover)';
  return standalone === 2
    ? `run \`proxwarden init --pair automatic\` (needs a smart plug on each node) or ${manual}; see docs/two-nodes.md`
    : `run ${manual}; see docs/two-nodes.md`;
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
      `if ${at.node} were cut off but kept running, two copies would run (split-brain) until its link is restored, and for up to about ${formatDuration(exposure.ms)} longer; proof: offline-accepted accepts this risk`,
      `to prevent this, add a fence device for ${at.node} and set proof: stopped`,
    ),
  ];
}

function checkManagedAutostart({ guest, detail }: GuestContext, about: Subject): DoctorFinding[] {
  if (guest.failover.autostart !== 'proxwarden') return [];
  return [
    finding(
      'autostart-ours',
      about,
      `after a power outage, only check-and-failover starts the guest (autostart: proxwarden)${detail?.onboot === true ? '; it still has onboot=1, which the next run turns off' : ''}`,
      'make sure that the ProxWarden host boots automatically and does not depend on the cluster',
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
      `the guest had onboot=1 before its last failover and has onboot=0 now, so it would not start when ${at.node} boots`,
      'check-and-failover turns onboot on once the guest is running and its error state is cleared (`proxwarden ack`); to do it now, run:',
      [guestCommand(at, 'set', '--onboot 1')],
    ),
  ];
}

/** The text for a guest's line. */
export function exposureText(found: readonly Exposure[], node: string, hasBootRisk: boolean): string {
  const texts = found.map(({ when, ms }) =>
    when === 'returns'
      ? `split-brain for up to about ${formatDuration(ms)} when ${node} recovers`
      : when === 'unseen'
        ? `split-brain only if ${node} is powered on unnoticed`
        : `split-brain while ${node} is cut off and for up to about ${formatDuration(ms)} longer`,
  );
  if (texts.length > 0) return texts.join(', ');
  return hasBootRisk ? `split-brain only if ${node} boots with outdated configs` : 'no split-brain risk';
}
