/** The common input of `doctor`'s checks: the facts, the guests to check, and their locations. Pure. */

import { chooseBackup, type BackupChoice } from '../../../decide/backups/choose.ts';
import { knownMacs } from '../../../decide/backups/identity.ts';
import { homeOf } from '../../../decide/copies/home.ts';
import { assess } from '../../../decide/decide.ts';
import type { Assessment } from '../../../decide/decision-input.ts';
import { detailOfCopy } from '../../../model/cluster/guest-lookup.ts';
import type { ClusterView, GuestDetail } from '../../../model/cluster/observation.ts';
import type { BackupView } from '../../../model/cluster/storage.ts';
import type { Copy } from '../../../model/decision.ts';
import { INTERNAL } from '../../../model/internal.ts';
import { backupStoragesIn } from '../../../model/inventory/backup-storages.ts';
import type { Cluster, Inventory, Target } from '../../../model/inventory/inventory.ts';
import { commandOf, textOf, type Advice, type Step } from '../../../util/advice.ts';
import { addTo } from '../../../util/lists.ts';
import {
  FINDINGS,
  type ClusterFacts,
  type DoctorFacts,
  type DoctorFinding,
  type FindingId,
  type Subject,
} from './facts.ts';

export interface DoctorContext {
  readonly inventory: Inventory;
  readonly facts: DoctorFacts;
  readonly clusters: readonly ClusterContext[];
}

export interface ClusterContext {
  readonly name: string;
  /** The inventory has no other cluster. */
  readonly isOnly: boolean;
  readonly config: Cluster;
  readonly facts: ClusterFacts;
  /** null: there is no quorate view. */
  readonly view: ClusterView | null;
  /** Protected and observed guests. */
  readonly containers: readonly GuestContext[];
  /** The protected guests of other clusters that may fail over to this one. */
  readonly incoming: readonly GuestContext[];
}

export interface GuestContext extends Assessment {
  /** The current copy, when it is in this cluster. */
  readonly at: Copy | null;
  /** Null: the guest's home node is unknown. */
  readonly home: Target | null;
  readonly detail: GuestDetail | null;
  /** The guest's backups as a failover would see them, newest first. */
  readonly backups: readonly BackupView[];
  readonly choice: BackupChoice | null;
  readonly isProtected: boolean;
}

/** Builds the context for the guests in `only`, or for all guests, in the clusters that were queried. */
export function buildDoctorContext(
  inventory: Inventory,
  facts: DoctorFacts,
  only?: ReadonlySet<string>,
): DoctorContext {
  const assessments = assess(inventory, facts.observation, facts.state);
  const clusters = Object.entries(facts.clusters).flatMap(
    ([name, own]): Omit<ClusterContext, 'incoming'>[] => {
      const config = inventory.clusters[name];
      if (config === undefined) return [];
      const seen = facts.observation.clusters[name];
      const view = seen === undefined || !seen.quorate ? null : seen;
      const containers = assessments
        .filter((a) => a.guest.cluster === name && (only?.has(a.guest.name) ?? true))
        .map((a): GuestContext => {
          const at = a.copies.current;
          const cluster = at?.cluster ?? name;
          const detail = at === null ? null : (detailOfCopy(facts.observation, at) ?? null);
          const storages = backupStoragesIn(a.guest, cluster);
          const backups = facts.observation.backups
            .filter((b) => b.cluster === cluster && b.vmid === at?.vmid && storages.includes(b.storage))
            .toSorted((x, y) => y.at - x.at);
          const record = facts.state.containers[a.guest.name];
          const macs = at === null ? [] : knownMacs(a.guest, at, facts.observation, record);
          const choice =
            at === null
              ? null
              : chooseBackup(
                  facts.observation.backups.filter(
                    (b) => b.cluster === cluster && storages.includes(b.storage),
                  ),
                  { guest: a.guest, current: at, macs, now: facts.at },
                );
          const home = homeOf(a.guest, a.copies, facts.observation);
          return { ...a, at, home, detail, backups, choice, isProtected: a.guest.mode === 'protect' };
        });
      const isOnly = Object.keys(inventory.clusters).length === 1;
      return [{ name, isOnly, config, facts: own, view, containers }];
    },
  );
  const guests = clusters.flatMap(({ containers }) => containers.filter(({ isProtected }) => isProtected));
  const incomingTo = (name: string): GuestContext[] =>
    guests.filter(
      ({ guest }) => guest.cluster !== name && guest.nodes.some(({ cluster }) => cluster === name),
    );
  return {
    inventory,
    facts,
    clusters: clusters.map((cluster) => ({ ...cluster, incoming: incomingTo(cluster.name) })),
  };
}

export function protectedGuests({ clusters }: Pick<DoctorContext, 'clusters'>): GuestContext[] {
  return clusters.flatMap(({ containers }) => containers.filter(({ isProtected }) => isProtected));
}

export function finding(
  id: FindingId,
  subject: Subject,
  text: string,
  fix: Advice | null = null,
  commands: readonly (string | Step)[] = [],
): DoctorFinding {
  return {
    ...subject,
    id,
    level: FINDINGS[id][0],
    text,
    fix: textOf(fix),
    commands: commands.map((each) => (typeof each === 'string' ? each : commandOf(each))),
    [INTERNAL]: { fix, commands },
  };
}

/** Guests without a current copy are omitted. */
export function groupByNode<T extends { readonly at: Copy | null }>(looks: readonly T[]): Map<string, T[]> {
  const found = new Map<string, T[]>();
  for (const context of looks) if (context.at !== null) addTo(found, context.at.node, context);
  return found;
}
