/** The sources that a failover could create its copy from: each usable standby, and the backup. Pure. */
import { guestLabel } from '../model/cluster/guest-kind.ts';
import { detailOf } from '../model/cluster/guest-lookup.ts';
import { bridgeOf } from '../model/cluster/nets.ts';
import type { ClusterView } from '../model/cluster/observation.ts';
import type { BackupView } from '../model/cluster/storage.ts';
import { archiveOf } from '../model/cluster/volid.ts';
import type { ObservedStandby } from '../model/copies/standby.ts';
import type { Copy, FailoverAction, Gate } from '../model/decision.ts';
import { formatAgo } from '../util/units.ts';
import { createdAtByHostClock } from './backups/clocks.ts';
import type { GuestCase } from './decision-input.ts';
import { backupGate, type BackupOutcome } from './failover-gates.ts';
import { fail } from './gate.ts';
import { unlistedBackup } from './standby/choose.ts';
import { originOf, planBridges } from './target/bridges.ts';
import type { PlacementInput } from './target/placement.ts';

/** A decided move, as messages name its parts. */
interface MoveText {
  readonly original: string;
  readonly to: string;
  readonly copy: string;
  /** Null: a fresh backup is created. */
  readonly backup: BackupView | null;
  readonly isStopped: boolean;
}

export interface Candidate {
  /** The data that the copy would have. */
  data(view: ClusterView, current: Copy, alive: boolean): BackupOutcome;
  /** Narrows the search for a target, and adds the preconditions that only this source has. */
  place(where: PlacementInput): { readonly there: PlacementInput; readonly gates: readonly Gate[] };
  readonly stored: Pick<FailoverAction, 'standby'>;
  /** The steps that create the copy. */
  describe(move: MoveText): string[];
}

export function backupCandidate(input: GuestCase): Candidate {
  return {
    data: (view, current, alive) => backupGate(input, view, current, { alive, unlisted: null }),
    place: (where) => ({ there: where, gates: [] }),
    stored: {},
    describe({ original, to, copy, backup, isStopped }) {
      const where = `on ${to} as ${copy}${isStopped ? ' (kept stopped)' : ''}`;
      if (backup === null)
        return [
          `${isStopped ? 'back up the stopped' : 'stop and back up'} ${original}`,
          `restore it ${where}`,
        ];
      const age = formatAgo(createdAtByHostClock(backup), input.now);
      return [`restore the backup of ${age} ${where} to replace ${original}`];
    },
  };
}

/** A standby must contain the newest backup, or an unlisted one that is newer than all listed backups. */
export function standbyCandidate(input: GuestCase, standby: ObservedStandby): Candidate {
  const { guest, observation, now } = input;
  const { cluster, node, vmid, source } = standby;
  return {
    data(view, current, alive) {
      const unlisted = unlistedBackup(standby, { guest, current, observation });
      const outcome = backupGate(input, view, current, { alive, unlisted });
      const chosen = outcome.choice?.chosen?.volid;
      if (chosen === undefined || archiveOf(chosen) === archiveOf(source)) return outcome;
      const evidence = `the standby was restored from ${source}, but the backup to use is ${chosen}`;
      return { choice: outcome.choice, gate: fail('standby', evidence, null) };
    },
    place(where) {
      const { config } = where;
      // A standby whose backup is gone supplies its own config, which already has the bridges of its node.
      const isOwnConfig = config === detailOf(observation.clusters[cluster], standby)?.config;
      const there: PlacementInput = {
        ...where,
        isMade: true,
        ...(isOwnConfig ? { origin: [standby] } : {}),
        only: { cluster, node },
        config: config === null ? null : { ...config, mounts: [] },
      };
      return { there, gates: bridgeGates(there, standby) };
    },
    stored: { standby: { vmid, node, volid: source } },
    describe: ({ original, to }) => [
      `start the standby ${guestLabel(standby)} on ${to}, restored from the backup of ${formatAgo(standby.backupAt, now)}, to replace ${original}`,
    ],
  };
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
