/** Resolves the `backup` and `failover` sections of one guest. */

import { DEFAULT_COPY, DEFAULT_MAX_AGE_MS, type ProtectedGuest } from '../../model/inventory/inventory.ts';
import { DEFAULT_VERIFY_MS } from '../../model/inventory/verify-limit.ts';
import { HOUR_MS } from '../../util/units.ts';
import type { YamlPath } from '../problems.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import type { GuestInput } from '../schema/guest.ts';
import { entryPath } from './entries.ts';
import { type SettingsLayer, type GuestResolveContext, defaultsUnknown } from './layers.ts';
import { resolveNodeStorages } from './targets.ts';

/** A guest's entry in an inventory file, with the settings that it inherits. */
export interface GuestEntry extends Pick<ProtectedGuest, 'cluster' | 'name' | 'mode'> {
  readonly input: GuestInput;
  readonly part: ParsedFile;
  readonly layers: readonly SettingsLayer[];
  /** The setting from the most specific layer that has it. */
  readonly get: <T>(pick: (settings: SettingsLayer['settings']) => T | undefined) => T | undefined;
}

export function resolveBackup(entry: GuestEntry, shared: GuestResolveContext): ProtectedGuest['backup'] {
  const { mode, get } = entry;
  const storages = [get((s) => s.backup?.storage) ?? []].flat();
  if (storages.length === 0 && mode !== 'off') reportMissingStorage(entry, 'backup', 'storage', shared);
  const timeoutMs = get((s) => s.backup?.timeout);
  return {
    storage: storages[0] ?? '',
    ...(storages.length > 1 ? { storages } : {}),
    maxAgeMs: get((s) => s.backup?.maxAge) ?? DEFAULT_MAX_AGE_MS,
    beforeFailover: get((s) => s.backup?.beforeFailover) ?? 'when-source-alive',
    requireVerified: get((s) => s.backup?.requireVerified) ?? false,
    mode: get((s) => s.backup?.mode) ?? 'auto',
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
    keep: get((s) => s.backup?.keep) ?? null,
    ...resolveCopy(entry, storages, shared),
  };
}

/** A guest with a single storage of its own, such as a NAS, does not inherit the copying. */
function resolveCopy(
  { cluster, layers, get }: GuestEntry,
  storages: readonly string[],
  { context, clusters }: GuestResolveContext,
): Pick<ProtectedGuest['backup'], 'copy'> {
  const position = layers.findIndex(({ settings }) => settings.backup?.copy !== undefined);
  const layer = layers[position];
  if (layer === undefined || storages.length === 0) return {};
  const report = (problem: string, fix: string): void =>
    context.report.add(layer.part, [...layer.path, 'backup', 'copy'], problem, fix);
  const from = get((s) => s.backup?.copy?.from) ?? DEFAULT_COPY.from;
  const main = clusters.mainFiles.get(cluster);
  if (storages.length === 1) {
    if (layers.slice(0, position).some(({ settings }) => settings.backup?.storage !== undefined)) return {};
    report('needs a separate storage for each node', 'list them in backup.storage, or run `proxwarden init`');
  } else if (storages.includes(from))
    report(`copies from ${from}, which is also in backup.storage`, `remove ${from} from backup.storage`);
  if (main !== undefined && main.input.shell?.kind !== 'local')
    report('needs ProxWarden on the nodes, with shell: local', 'run `proxwarden init --all-nodes` on a node');
  const keep = get((s) => s.backup?.copy?.keep) ?? DEFAULT_COPY.keep;
  return {
    copy: {
      from,
      keep,
      nightly: get((s) => s.backup?.copy?.nightly) ?? DEFAULT_COPY.nightly,
      bytesPerSecond: get((s) => s.backup?.copy?.bandwidth) ?? DEFAULT_COPY.bytesPerSecond,
    },
  };
}

export function resolveFailover(entry: GuestEntry, shared: GuestResolveContext): ProtectedGuest['failover'] {
  const { cluster, name, input, part, layers, mode, get } = entry;
  const disks = get((s) => s.failover?.restoreStorage);
  if (disks?.rootfs === undefined && mode === 'protect')
    reportMissingStorage(entry, 'failover', 'restoreStorage', shared);
  const restoreTimeoutMs = get((s) => s.failover?.restoreTimeout);
  const verifyMs = get((s) => s.failover?.verify);
  const shares = get((s) => s.failover?.shares);
  const runWithout = get((s) => s.failover?.runWithout);
  // For these, both keys mean the same.
  const vmDevices = (runWithout ?? []).filter((key) => /^(usb|hostpci)\d/.test(key));
  return {
    auto: get((s) => s.failover?.auto) ?? false,
    autoRestart: get((s) => s.failover?.autoRestart) ?? false,
    identity: get((s) => s.failover?.identity) ?? 'new-vmid',
    proof: get((s) => s.failover?.proof) ?? 'stopped',
    returnRisk: get((s) => s.failover?.returnRisk) ?? 'refused',
    autostart: get((s) => s.failover?.autostart) ?? 'pve',
    unseenRisk: get((s) => s.failover?.unseenRisk) ?? 'refused',
    cooldownMs: get((s) => s.failover?.cooldown) ?? HOUR_MS,
    maxPerDay: get((s) => s.failover?.maxPerDay) ?? 2,
    restoreStorage: disks?.rootfs ?? '',
    mountStorage: disks?.mounts ?? {},
    ...resolveNodeStorages(cluster, layers, shared),
    ...(restoreTimeoutMs === undefined ? {} : { restoreTimeoutMs }),
    restoreVia: get((s) => s.failover?.restoreVia) ?? 'api',
    acceptLoss: [...new Set([...(get((s) => s.failover?.acceptLoss) ?? []), ...vmDevices])],
    ...(shares === undefined ? {} : { shares }),
    ...(runWithout === undefined ? {} : { runWithout }),
    ...(get((s) => s.failover?.fewerCores) === true ? { fewerCores: true } : {}),
    ...shared.claims.claimPool(part, name, {
      vmid: input.vmid,
      vmids: input.failover?.vmids,
      needed: mode === 'protect',
    }),
    placement: get((s) => s.failover?.placement) ?? 'order',
    maxAttempts: get((s) => s.failover?.maxAttempts) ?? 2,
    verifyMs: verifyMs ?? DEFAULT_VERIFY_MS,
    ...(verifyMs === DEFAULT_VERIFY_MS ? { isVerifySet: true } : {}),
    restart: get((s) => s.failover?.restart) ?? 1,
  };
}

function reportMissingStorage(
  { cluster, name, part, layers }: GuestEntry,
  section: 'backup' | 'failover',
  key: string,
  shared: GuestResolveContext,
): void {
  if (defaultsUnknown(cluster, shared)) return;
  shared.context.report.missing(
    part,
    [...entryPath(part, name), section, key],
    `add ${section}: { ${key}: NAME } to the guest or to defaults`,
    layers.slice(1).map((layer): [ParsedFile, YamlPath] => [layer.part, [...layer.path, section, key]]),
  );
}
