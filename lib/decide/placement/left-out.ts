/** Follows the settings that a copy runs without, until a later copy gets them back. Pure. */

import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import type { HostSetting } from '../../model/cluster/host-settings.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView, GuestDetail } from '../../model/cluster/observation.ts';
import { isDeletedFromCopy, mappingOf } from '../../model/cluster/resource-mappings.ts';
import type { Copy } from '../../model/decision.ts';
import type { ProtectedGuest, Target } from '../../model/inventory/inventory.ts';
import type { GuestState } from '../../model/state/state.ts';
import { listed } from '../../util/text.ts';
import { DAY_MS } from '../../util/units.ts';
import { fitSettings, type Fit } from './fit.ts';
import { hostSettings, settingLabel } from './host-settings.ts';

type Failover = ProtectedGuest['failover'];
type Generation = Pick<Copy, 'epoch' | 'was'>;
type Recorded = Pick<GuestState, 'leftOut'>;

/** A setting that is still missing this long after the guest's return counts as given up. */
const GIVEN_UP_MS = 7 * DAY_MS;

/** A copy that a rollback has reinstated keeps the entry of its first epoch. */
export function recordKey({ epoch, was }: Generation): number {
  return was?.epoch ?? epoch;
}

export function leftOutOf(record: Recorded | undefined, copy: Generation | null): readonly HostSetting[] {
  return (copy === null ? undefined : record?.leftOut?.[recordKey(copy)]) ?? [];
}

/**
 * The original's devices that its owner has also given the current copy, such as a stick that was carried to its node.
 * They belong to the original's node as well, so a failback sets them like those that were left out.
 */
export function carriedDevices(
  original: ArchivedConfig,
  current: ArchivedConfig,
  home: Target,
): HostSetting[] {
  const present = hostSettings(current).map(({ lines }) => JSON.stringify(lines));
  return hostSettings(original)
    .filter(
      ({ kind, paths, lines }) =>
        kind === 'device' && paths.length === 0 && present.includes(JSON.stringify(lines)),
    )
    .map((setting) => ({ ...setting, leftOn: nodeKey(home) }));
}

/** What a move puts back where it fits: what the copy lacks, and the devices of `carriedDevices`. */
export function returningSettings(
  record: Recorded | undefined,
  copy: Generation | null,
  carried: readonly HostSetting[] = [],
): HostSetting[] {
  const others = leftOutOf(record, copy).filter(
    ({ name }) => !carried.some((device) => device.name === name),
  );
  return [...others, ...carried];
}

/** The settings that the next copy should have: those of the restored config, and those that the current copy lacks. */
export function wantedSettings(
  config: ArchivedConfig,
  failover: Failover,
  leftOut: readonly HostSetting[] = [],
): HostSetting[] {
  const lost = [
    ...config.devices.filter(
      (device) => mappingOf(device) !== null && isDeletedFromCopy(device, failover.acceptLoss),
    ),
    ...config.mounts.filter(({ backup, dumped }) => config.vm !== undefined && !backup && dumped !== true),
  ].map(({ key }): HostSetting => ({ kind: 'device', name: key, lines: [], paths: [] }));
  const own = [...hostSettings(config), ...lost].filter(
    ({ kind }) => kind !== 'cores' || failover.fewerCores === true,
  );
  // An earlier copy's backup still has the setting, but only the record knows which node it belongs to.
  const carried = leftOut.filter(
    ({ name, lines }) => lines.length > 0 || !own.some((other) => other.name === name),
  );
  return [...own.filter(({ name }) => !carried.some((other) => other.name === name)), ...carried];
}

/** What becomes of the settings in a move, according to the view of the target's cluster. */
export function fitInView(
  settings: readonly HostSetting[],
  failover: Failover,
  {
    from,
    to,
    view,
  }: {
    readonly from: Target;
    readonly to: Target;
    readonly view: Pick<ClusterView, 'nodes' | 'storages'> | undefined;
  },
): Fit[] {
  if (settings.length === 0) return [];
  const { paths, cpus } = view?.nodes.find(({ name }) => name === to.node) ?? {};
  const sharedStorages = (view?.storages ?? []).flatMap(({ node, storage, shared, active }) =>
    node === to.node && shared && active ? [storage] : [],
  );
  return fitSettings(settings, failover, {
    from: nodeKey(from),
    to: nodeKey(to),
    paths,
    cpus,
    sharedStorages,
  });
}

/** Whether the config has the setting, or something else under its key. */
export function hasSetting(config: ArchivedConfig, { name }: HostSetting): boolean {
  return (
    [...config.mounts, ...config.devices].some(({ key }) => key === name) ||
    hostSettings(config).some((other) => other.name === name)
  );
}

/** The record after the current copy was read. What its owner has set since is no longer missing, and is not put back. */
export function withoutSettled(
  record: Recorded,
  { failover }: ProtectedGuest,
  current: Copy,
  { config, readAt }: GuestDetail,
): Recorded {
  const before = leftOutOf(record, current);
  const missing = before.filter((setting) => {
    if (setting.leftOn === nodeKey(current) && readAt - current.since > GIVEN_UP_MS) return false;
    if (setting.kind === 'cores') return (config.vm?.cpus ?? 1) === setting.lowered;
    const staysInConfig = staysWhenMissing(setting) && failover.restoreVia !== 'api';
    return hasSetting(config, setting) === staysInConfig;
  });
  return missing.length === before.length
    ? {}
    : { leftOut: { ...record.leftOut, [recordKey(current)]: missing } };
}

/** The line of an optional device does no harm on a node without it. */
export function staysWhenMissing({ kind, isOptional }: HostSetting): boolean {
  return kind === 'device' && isOptional === true;
}

export function lossLabels(settings: readonly HostSetting[]): string[] {
  return [...new Set(settings.map(settingLabel))];
}

/** The clause for a result or a status; empty: the copy lacks nothing. */
export function leftOutNotes(record: Recorded | undefined, copy: Generation | null): string[] {
  const labels = lossLabels(leftOutOf(record, copy));
  return labels.length === 0 ? [] : [`the copy lacks ${listed(labels, Infinity)}`];
}
