/** Finds what keeps a guest from running whole on another node, and can be settled in the inventory. Pure. */

import { hostSettings, needsRootRestore } from '../../../decide/placement/host-settings.ts';
import { isLastCard } from '../../../decide/placement/last-network-card.ts';
import { backupOmissions } from '../../../decide/placement/omissions.ts';
import type { ArchivedConfig } from '../../../model/cluster/guest-config.ts';
import type { HostPaths, HostSetting } from '../../../model/cluster/host-settings.ts';
import type { ProtectedGuest } from '../../../model/inventory/inventory.ts';

export interface NodeEquipment {
  /** Null: not read, which needs the root shell. */
  readonly paths: HostPaths | null;
  readonly cpus: number | undefined;
}

export interface PlacedGuest {
  readonly guest: ProtectedGuest;
  readonly config: ArchivedConfig;
  /** The node on which it is now. */
  readonly here: NodeEquipment;
  readonly targets: readonly NodeEquipment[];
}

/** The keys of `failover` that settle an obstacle. Lists and mappings add to the guest's own. */
export type Answer = Partial<
  Pick<ProtectedGuest['failover'], 'shares' | 'runWithout' | 'acceptLoss' | 'fewerCores'>
>;

export interface Obstacle {
  /** `unused`: an optional device that the guest already runs without. `data`: on the node, and in no backup. */
  readonly kind: 'share' | 'device' | 'unused' | 'cores' | 'data';
  readonly guest: ProtectedGuest;
  /** The setting: `mp0`. */
  readonly name: string;
  /** What the setting refers to. */
  readonly detail: string;
  readonly answer: Answer;
}

/** The names of the settings that only root can restore or look for. */
export function rootOnlySettings({ config }: PlacedGuest): string[] {
  const settings = hostSettings(config).filter(({ kind }) => kind !== 'image' && kind !== 'cores');
  return [...new Set(settings.map(({ name }) => (name.startsWith('lxc.') ? 'raw lines' : name)))];
}

/** The obstacles that the inventory has not settled yet. */
export function obstaclesOf(placed: PlacedGuest): Obstacle[] {
  const { guest, config } = placed;
  const { acceptLoss, runWithout = [] } = guest.failover;
  const settings = hostSettings(config);
  const open = settings.filter(
    ({ name, lines }) => !runWithout.includes(name) && !lines.some(({ key }) => acceptLoss.includes(key)),
  );
  const disks = backupOmissions(config).filter(
    ({ key, name }) =>
      droppableMounts(config).includes(key) &&
      !settings.some((setting) => setting.name === key) &&
      ![key, name].some((accepted) => acceptLoss.includes(accepted)),
  );
  return [
    ...open.flatMap((setting) => settingObstacle(setting, placed) ?? []),
    ...disks.map(({ key, source }): Obstacle => ({
      kind: 'data',
      guest,
      name: key,
      detail: source,
      answer: { acceptLoss: [key] },
    })),
  ];
}

function settingObstacle(setting: HostSetting, placed: PlacedGuest): Obstacle | null {
  const { guest, config, here, targets } = placed;
  const { kind, name, paths, lines, isOptional } = setting;
  if (kind === 'cores') {
    const [wanted, least] = [config.vm?.cpus ?? 1, Math.min(...targets.map(({ cpus }) => cpus ?? Infinity))];
    return wanted <= least || guest.failover.fewerCores === true
      ? null
      : { kind, guest, name, detail: `${wanted}; a target has ${least}`, answer: { fewerCores: true } };
  }
  // A token can leave out only what its restore does not keep.
  if (guest.failover.restoreVia === 'api' && !needsRootRestore(setting) && paths.length > 0) return null;
  const [path = lines[0]?.value ?? ''] = paths;
  const without = { guest, name, detail: path, answer: { runWithout: [name] } };
  if (kind === 'mount') return mountObstacle(without, path, placed);
  if ((kind !== 'device' && kind !== 'file') || isLastCard(config, name, guest.failover.acceptLoss))
    return null;
  const has = (node: NodeEquipment): boolean =>
    paths.length > 0 && paths.every((each) => ['present', 'empty'].includes(node.paths?.[each]?.state ?? ''));
  if (targets.every(has)) return null;
  return {
    ...without,
    kind: isOptional === true && here.paths?.[path]?.state === 'missing' ? 'unused' : 'device',
  };
}

function mountObstacle(
  without: Omit<Obstacle, 'kind'>,
  path: string,
  { guest, config, here }: PlacedGuest,
): Obstacle | null {
  const share = guest.failover.restoreVia === 'api' ? undefined : here.paths?.[path]?.share;
  const known = guest.failover.shares?.[path];
  if (share !== undefined && share !== known)
    return {
      ...without,
      kind: 'share',
      detail: `${path} is ${share}`,
      answer: { shares: { [path]: share } },
    };
  const isMarkedShared = config.mounts.some(
    ({ key, options }) => key === without.name && options['shared'] === '1',
  );
  return known !== undefined || isMarkedShared ? null : { ...without, kind: 'data' };
}

/** The names of the mounts and disks that no backup contains, whether or not they are settled. */
export function droppableMounts(config: ArchivedConfig): string[] {
  const mounts = hostSettings(config).filter(({ kind }) => kind === 'mount');
  const disks = backupOmissions(config).filter(
    ({ kind, key }) => ['volume', 'mount', 'share'].includes(kind) && key !== 'rootfs',
  );
  return [...new Set([...mounts.map(({ name }) => name), ...disks.map(({ key }) => key)])];
}

/** Adds an answer to a guest's changed keys. A key in its entry replaces the default, so inherited values are kept too. */
export function withAnswer(changed: Answer, { guest, answer }: Obstacle): Answer {
  const { shares, runWithout = [], acceptLoss } = { ...guest.failover, ...changed };
  return {
    ...changed,
    ...answer,
    ...(answer.shares && { shares: { ...shares, ...answer.shares } }),
    ...(answer.runWithout && { runWithout: [...runWithout, ...answer.runWithout] }),
    ...(answer.acceptLoss && { acceptLoss: [...acceptLoss, ...answer.acceptLoss] }),
  };
}
