/** Decides on a failover that starts a standby instead of restoring a backup. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOf } from '../../model/cluster/guest-lookup.ts';
import { bridgeOf } from '../../model/cluster/nets.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { ObservedStandby } from '../../model/copies/standby.ts';
import type { Gate, Copy } from '../../model/decision.ts';
import { formatAgo, formatDuration } from '../../util/units.ts';
import { isUninspected } from '../backups/choose.ts';
import { knownMacs } from '../backups/identity.ts';
import type { GuestCase } from '../decision-input.ts';
import { fail } from '../gate.ts';
import { originOf, planBridges } from '../placement/bridges.ts';
import { keysDroppedByToken } from '../placement/host-settings.ts';
import type { PlacementInput } from '../placement/placement-input.ts';
import { standbyName, usableStandbys, type StandbyChoice, backupInStandby } from '../standby/choose.ts';
import { isLagAccepted, standbyLagMs } from '../standby/lag.ts';
import type { CandidateData, FailoverOutcome, Candidate } from './candidates.ts';
import { backupGate } from './gates.ts';

/** The outcome for the first standby that passes all gates, or else the reason against each. */
export function tryStandbys(
  input: GuestCase,
  decideWith: (candidate: Candidate) => FailoverOutcome,
): FailoverOutcome | Pick<FailoverOutcome, 'rejected'> {
  const { ready, unused } = standbysFor(input);
  const rejected = [...unused];
  for (const standby of ready) {
    const outcome = decideWith(standbyCandidate(input, standby));
    if (outcome.action !== null) return outcome;
    const failed = outcome.gates.find(({ ok }) => !ok);
    rejected.push({
      what: standbyName(standby, input.guest.cluster),
      why: failed?.evidence ?? 'no vmid is free',
    });
  }
  return { rejected };
}

/** The usable standbys on this failover's permitted targets. Empty while the source node is online. */
function standbysFor({
  guest,
  copies: { current },
  observation,
  record,
  request,
  target,
}: GuestCase): StandbyChoice {
  const view = current === null ? undefined : observation.clusters[current.cluster];
  const only = request?.to ?? target;
  if (
    current === null ||
    view === undefined ||
    isNodeOnline(view, current.node) ||
    request?.ownVmid !== undefined
  )
    return { ready: [], unused: [] };
  const { ready, unused } = usableStandbys(
    guest,
    observation,
    knownMacs(guest, current, observation, record),
  );
  return {
    ready: ready.filter(
      ({ cluster, node }) => only === undefined || (only.cluster === cluster && only.node === node),
    ),
    unused,
  };
}

function standbyCandidate(input: GuestCase, standby: ObservedStandby): Candidate {
  const { observation, now } = input;
  const { cluster, node, vmid, source } = standby;
  return {
    data: (view, current, alive) => standbyData(input, standby, { view, current, alive }),
    place(search) {
      const { config } = search;
      // A standby whose backup is gone supplies its own config, which already has the bridges of its node.
      const isOwnConfig = config === detailOf(observation.clusters[cluster], standby)?.config;
      const narrowed: PlacementInput = {
        ...search,
        isMade: true,
        ...(isOwnConfig ? { origin: [standby] } : {}),
        only: { cluster, node },
        config: config === null ? null : { ...config, mounts: [] },
      };
      return { narrowed, gates: [...bridgeGates(narrowed, standby), ...rootGates(search)] };
    },
    stored: { standby: { vmid, node, volid: source } },
    describe: ({ original, to }) => [
      `start the standby ${guestLabel(standby)} on ${to}, restored from the backup of ${formatAgo(standby.backupAt, now)}, to replace ${original}`,
    ],
  };
}

/**
 * A standby must contain the newest backup, an unlisted one that is newer than all listed backups, or a usable one that
 * is at most `standby.maxLag` older.
 */
function standbyData(
  input: GuestCase,
  standby: ObservedStandby,
  { view, current, alive }: { readonly view: ClusterView; readonly current: Copy; readonly alive: boolean },
): CandidateData {
  const { guest, observation } = input;
  const isSource = ({ volid }: BackupView): boolean => archiveOf(volid) === archiveOf(standby.source);
  const listed = observation.backups.filter(isSource);
  const own = backupInStandby(standby, { guest, current, observation });
  const how = { alive, unlisted: listed.length === 0 ? own : null };
  const best = backupGate(input, view, current, how);
  const newest = best.choice?.chosen ?? null;
  if (newest === null || isSource(newest)) return best;
  const refused = (why: string): CandidateData => ({ choice: best.choice, gate: fail('standby', why, null) });
  const lagMs = standbyLagMs(standby, newest);
  const behind = `the standby is ${formatDuration(lagMs)} behind ${newest.volid}`;
  if (!isLagAccepted(guest, lagMs))
    return refused(`${behind}, but standby.maxLag is ${formatDuration(guest.standby?.maxLagMs ?? 0)}`);
  // Only the newest backup's config has been read.
  const backups = listed.map((b) => (isUninspected(b) ? { ...b, archived: own?.archived ?? null } : b));
  const older = backupGate({ ...input, observation: { ...observation, backups } }, view, current, how);
  if (lagMs === 0 || !older.gate.ok || older.choice?.isEarlier === true)
    return refused(
      `the standby was restored from ${standby.source}, but the backup to use is ${newest.volid}`,
    );
  const evidence = `${older.gate.evidence}; ${behind}, which standby.maxLag accepts`;
  return { ...older, gate: { ...older.gate, evidence }, newerBackup: newest.volid };
}

/** A token restores a standby, so it lacks what only root's restore keeps. Its own config does not show that. */
function rootGates({ guest, current, observation }: PlacementInput): Gate[] {
  if (guest.failover.restoreVia === 'api') return [];
  const keys = observation.backups.flatMap(({ vmid, archived }) =>
    vmid === current.vmid && archived !== null ? keysDroppedByToken(archived.config) : [],
  );
  return keys.length === 0
    ? []
    : [fail('standby', `the standby lacks ${[...new Set(keys)].join(', ')}`, null)];
}

/** Fails for a standby that was created before the inventory changed the bridges for its node. */
function bridgeGates(
  { guest, current, backup, config, origin }: PlacementInput,
  standby: ObservedStandby,
): Gate[] {
  if (config === null || guest.bridges === undefined) return [];
  const { nets } = planBridges(guest, config, origin ?? originOf(guest, current, backup), standby).config;
  return nets
    .filter(({ key, bridge }) => bridgeOf(standby.nets[key] ?? '') !== bridge)
    .map(({ key, bridge }) =>
      fail('standby', `${key} of the standby is not on bridge ${bridge ?? 'none'}`, null),
    );
}
