/**
 * Chooses the storage of each disk of a copy. The inventory names the storage of the root disk. A volume that the owner
 * keeps on another storage stays there, and a guest that returns to its home node gets the layout that it had. Pure.
 */

import type { ArchivedConfig, Mount } from '../../model/cluster/guest-config.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView, Observation } from '../../model/cluster/observation.ts';
import { isGranted } from '../../model/cluster/roles.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import type { Copy, FormerDisks } from '../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice, joinAdvice } from '../../util/advice.ts';
import { guestForTarget, targetLabel } from '../copies/clusters-and-vmids.ts';
import { restoresAsRoot } from './host-settings.ts';
import { lossIssue, type RestoreIssue } from './issue.ts';

type Disks = Pick<ArchivedConfig, 'mounts' | 'vm'>;
/** The storage of each disk, by its key. */
type Storages = Readonly<Record<string, string>>;

export interface LayoutInput {
  readonly guest: ProtectedGuest;
  /** The config that will be restored; null: unknown. */
  readonly config: ArchivedConfig | null;
  readonly former?: FormerDisks | undefined;
}

/** The facts about the target's cluster. */
export type LayoutView = Pick<ClusterView, 'storages' | 'mayNameDisks' | 'spaceGrants'>;

export interface DiskLayout {
  /** The guest's entry on that node. `storageForDisk` reads the layout from it. */
  readonly guest: ProtectedGuest;
  /** One for each disk that cannot stay on its storage. */
  readonly issues: readonly RestoreIssue[];
}

export function diskLayout(input: LayoutInput, target: Target, view: LayoutView | undefined): DiskLayout {
  const guest = guestForTarget(input.guest, target);
  const { config } = input;
  const wanted = wantedStorages(input, target);
  if (config === null || view === undefined || Object.keys(wanted).length === 0) return { guest, issues: [] };
  const { restoreStorage, mountStorage } = guest.failover;
  const isRoot = restoresAsRoot(guest.failover, config);
  const isUsable = (name: string): boolean =>
    (isRoot || view.spaceGrants === undefined || isGranted(view.spaceGrants, `/storage/${name}`)) &&
    view.storages.some(
      ({ node, storage, active, content }) =>
        node === target.node &&
        storage === name &&
        active &&
        content.includes(config.vm === undefined ? 'rootdir' : 'images'),
    );
  const main = wanted[mainDiskOf(config)?.key ?? ''];
  const root = main !== undefined && isUsable(main) ? main : restoreStorage;
  const maySpread =
    config.vm === undefined
      ? isRoot || view.mayNameDisks !== false
      : staysAsArchived(config, wanted, isUsable);
  const kept = Object.entries(wanted).filter(([, name]) => name === root || (maySpread && isUsable(name)));
  const failover = {
    ...guest.failover,
    restoreStorage: root,
    mountStorage: { ...Object.fromEntries(kept.filter(([, name]) => name !== root)), ...mountStorage },
  };
  const moved = Object.entries(wanted).filter(([key]) => !kept.some(([other]) => other === key));
  return {
    guest: { ...guest, failover },
    issues: moved.map(([key, name]) => {
      // A token sees only the storages on which it has privileges.
      const isDenied =
        !view.storages.some(({ storage }) => storage === name) ||
        (config.vm === undefined && isUsable(name)) ||
        (!isRoot && view.spaceGrants !== undefined && !isGranted(view.spaceGrants, `/storage/${name}`));
      const node = targetLabel(target, guest.cluster);
      const mapping = `{ rootfs: ${root}${key === 'rootfs' ? '' : `, ${key}: STORAGE`} }`;
      const fixes = [
        ...(isDenied
          ? [advice`if the node has ${name}, run ${proxwarden('init', [], { rights: true })}`]
          : []),
        // The inventory can't name the storage of a VM's disk.
        ...(config.vm === undefined ? [`set failover.restoreStorageOn: { ${node}: ${mapping} }`] : []),
      ];
      return lossIssue(
        `${key} is restored to ${root} instead of ${name}`,
        joinAdvice(fixes, '; or ') || null,
      );
    }),
  };
}

/** The storages on which disks belong, where the inventory does not name one for the disk itself. */
export function wantedStorages({ guest, config, former }: LayoutInput, target: Target): Storages {
  if (config === null) return {};
  const { restoreStorage, mountStorage, nodeStorages } = guestForTarget(guest, target).failover;
  const isHome = former?.cluster === target.cluster && former.node === target.node;
  const was = isHome && nodeStorages?.[nodeKey(target)] === undefined ? former.storages : {};
  const now = storagesOfDisks(config);
  const main = now[mainDiskOf(config)?.key ?? ''];
  // A VM's disks stay on their storages all together or not at all.
  const staysWhole = config.vm !== undefined && Object.values(now).includes(restoreStorage);
  const entries = Object.entries(now).flatMap(([key, name]) => {
    const wanted = was[key] ?? (name !== main || staysWhole ? name : undefined);
    return wanted === undefined || key in mountStorage ? [] : [[key, wanted] as const];
  });
  return entries.every(([, name]) => name === restoreStorage) ? {} : Object.fromEntries(entries);
}

/** A VM's restore has one storage for all disks, or none. Without one, each disk goes where the archive had it. */
function staysAsArchived(config: Disks, wanted: Storages, isUsable: (name: string) => boolean): boolean {
  const cloudInit = config.vm?.cloudInitStorage;
  return (
    !config.mounts.some(({ dumped }) => dumped) &&
    (cloudInit === undefined || isUsable(cloudInit)) &&
    Object.entries(storagesOfDisks(config)).every(([key, name]) => wanted[key] === name && isUsable(name))
  );
}

/** The storage of each volume that a restore creates. */
export function storagesOfDisks({ mounts, vm }: Disks): Storages {
  const created = mounts.filter(({ kind, backup }) => kind === 'volume' && (backup || vm === undefined));
  return Object.fromEntries(created.map(({ key, source }) => [key, storageOf(source)]));
}

/** The root disk, or a VM's largest disk. */
export function mainDiskOf({ mounts }: Pick<Disks, 'mounts'>): Mount | undefined {
  const volumes = mounts.filter(({ kind, backup }) => kind === 'volume' && backup);
  return (
    volumes.find(({ key }) => key === 'rootfs') ??
    volumes.toSorted((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0))[0]
  );
}

/** The layout of the oldest copy that is left on the home node; undefined: there is none, or it was not read. */
export function formerDisks(
  home: Target | null,
  superseded: readonly Copy[],
  observation: Observation,
): FormerDisks | undefined {
  const [oldest] = superseded
    .filter(({ cluster, node }) => cluster === home?.cluster && node === home.node)
    .toSorted((a, b) => a.epoch - b.epoch);
  const config = oldest === undefined ? undefined : detailOfCopy(observation, oldest)?.config;
  return oldest === undefined || config === undefined
    ? undefined
    : { cluster: oldest.cluster, node: oldest.node, storages: storagesOfDisks(config) };
}
