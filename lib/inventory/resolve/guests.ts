/**
 * Resolves guests with everything that they inherit: built-in < global hooks < cluster defaults < file defaults <
 * guest.
 */

import { DEFAULT_MAX_AGE_MS, type ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Hook } from '../../model/inventory/references.ts';
import { HOUR_MS, MINUTE_MS } from '../../util/units.ts';
import type { YamlPath } from '../problems.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import type { GuestInput, Settings } from '../schema/guest.ts';
import { resolveBackupStoragesIn } from './backup-storages.ts';
import { warnAboutUnsupportedTargets } from './combinations.ts';
import { validGuestEntries, entryPath } from './entries.ts';
import {
  type SettingsLayer,
  type GuestResolveContext,
  settingsLayers,
  defaultsUnknown,
  nearestSetting,
} from './layers.ts';
import { resolvePrograms } from './named-files.ts';
import { resolveBridges, resolveNodeStorages, resolveStandby, resolveTargets } from './targets.ts';

/** All guests of all files, by name. */
export function resolveGuests(
  parts: readonly ParsedFile[],
  shared: GuestResolveContext,
): Record<string, ProtectedGuest> {
  const guests: Record<string, ProtectedGuest> = {};
  for (const part of parts) {
    for (const [name, input] of Object.entries(validGuestEntries(part))) {
      if (part.input.cluster === undefined || Object.hasOwn(guests, name)) continue;
      guests[name] = resolveGuest(part.input.cluster, name, input, part, shared);
    }
  }
  // The vmids in other clusters can only be chosen after all guests have claimed their vmids in their home cluster.
  for (const part of parts)
    for (const [name, input] of Object.entries(validGuestEntries(part))) {
      const guest = guests[name];
      if (guest !== undefined && guest.file === part.file && part.input.cluster !== undefined)
        guests[name] = {
          ...guest,
          ...(guest.nodes.some(({ cluster }) => cluster !== guest.cluster)
            ? shared.claims.shareOf(guest)
            : {}),
          ...resolveBridges(guest, shared),
          elsewhere: resolveOtherClusters(
            guest,
            settingsLayers(part.input.cluster, name, input, part, shared),
            shared,
          ),
        };
    }
  return guests;
}

/** Resolves the settings that differ in the other clusters of the guest's targets. */
function resolveOtherClusters(
  { name, cluster, vmid, nodes, backup, failover }: ProtectedGuest,
  layers: readonly SettingsLayer[],
  shared: GuestResolveContext,
): ProtectedGuest['elsewhere'] {
  const { context, clusters, claims } = shared;
  const others = [...new Set(nodes.map((target) => target.cluster))].filter((other) => other !== cluster);
  for (const { part, path, settings } of layers)
    for (const [section, key, given] of [
      ['backup', 'storageIn', settings.backup?.storageIn],
      ['failover', 'restoreStorageIn', settings.failover?.restoreStorageIn],
    ] as const)
      for (const other of Object.keys(given ?? {}))
        if (!clusters.mainFiles.has(other) && !context.incomplete)
          context.report.add(
            part,
            [...path, section, key, other],
            `cluster ${other} is not in the inventory`,
            `use one of ${[...clusters.mainFiles.keys()].toSorted().join(', ')}`,
          );
  if (failover.restoreVia === 'shell')
    for (const other of others) requireShell(other, layers, 'restoreVia', shared);
  const [own] = layers;
  const given = own !== undefined && 'vmid' in own.settings ? own.settings.failover?.vmids : undefined;
  return Object.fromEntries(
    [...resolveBackupStoragesIn(others, backup, layers, shared)].map(([other, backupStorages]) => {
      const disks = nearestSetting(layers, (s) => s.failover?.restoreStorageIn?.[other]);
      return [
        other,
        {
          vmids: claims.claimInOtherCluster(other, name, { vmid, vmids: given }),
          ...backupStorages,
          restoreStorage: disks?.rootfs ?? failover.restoreStorage,
          mountStorage: disks?.mounts ?? failover.mountStorage,
        },
      ];
    }),
  );
}

function resolveGuest(
  cluster: string,
  name: string,
  input: GuestInput,
  part: ParsedFile,
  shared: GuestResolveContext,
): ProtectedGuest {
  const layers = settingsLayers(cluster, name, input, part, shared);
  const get = <T>(pick: (settings: SettingsLayer['settings']) => T | undefined): T | undefined =>
    nearestSetting(layers, pick);
  const mode = get((s) => s.mode) ?? 'protect';
  const required = (
    value: string | undefined,
    section: 'backup' | 'failover',
    key: string,
    needed: boolean,
  ): string => {
    if (value === undefined && needed && !defaultsUnknown(cluster, shared)) {
      const elsewhere = layers
        .slice(1)
        .map((layer): [ParsedFile, YamlPath] => [layer.part, [...layer.path, section, key]]);
      shared.context.report.missing(
        part,
        [...entryPath(part, name), section, key],
        `add ${section}: { ${key}: NAME } to the guest or to defaults`,
        elsewhere,
      );
    }
    return value ?? '';
  };
  const storages = [get((s) => s.backup?.storage) ?? []].flat();
  const failback = get((s) => s.failback);
  const declaredMs = get((s) => s.interval) ?? MINUTE_MS;
  const intervalMs = Math.min(
    declaredMs,
    ...(input.checks ?? []).map((check) => check.intervalMs ?? declaredMs),
  );
  // Short intervals get default grace periods. With one run a minute, reaching the failure threshold takes as long.
  const hasShortInterval = intervalMs < MINUTE_MS;
  const timeoutMs = get((s) => s.backup?.timeout);
  const restoreTimeoutMs = get((s) => s.failover?.restoreTimeout);
  const shares = get((s) => s.failover?.shares);
  const runWithout = get((s) => s.failover?.runWithout);
  // For these, both keys mean the same.
  const vmDevices = (runWithout ?? []).filter((key) => /^(usb|hostpci)\d/.test(key));
  const guest: ProtectedGuest = {
    name,
    file: part.file,
    line: part.yaml.keyAt(entryPath(part, name)).line,
    cluster,
    vmid: input.vmid,
    mode,
    priority: get((s) => s.priority) ?? 100,
    nodes: resolveTargets(cluster, mode, layers, shared),
    require: get((s) => s.require) ?? 'all',
    checks: resolveChecks(name, input, mode, part, shared).map((check) =>
      intervalMs === declaredMs ? check : { intervalMs: declaredMs, ...check },
    ),
    intervalMs,
    failureThreshold: get((s) => s.failureThreshold) ?? 3,
    recoveryThreshold: get((s) => s.recoveryThreshold) ?? 2,
    rebootGraceMs: get((s) => s.rebootGrace) ?? 15 * MINUTE_MS,
    serviceGraceMs: get((s) => s.serviceGrace) ?? (hasShortInterval ? 2 * MINUTE_MS : 0),
    nodeGraceMs: get((s) => s.nodeGrace) ?? (hasShortInterval ? 2 * MINUTE_MS : 0),
    ...cleanupOf(get((s) => s.cleanup)),
    ...(failback === undefined ? {} : { failback }),
    ...drillOf(
      get((s) => (typeof s.drill === 'object' && s.drill.every === undefined ? undefined : s.drill)),
    ),
    ...(get((s) => (typeof s.drill === 'object' ? s.drill.expect : undefined)) === 'starts'
      ? { needsNetwork: true }
      : {}),
    ...(input.needs === undefined ? {} : { needs: [...new Set(input.needs)] }),
    home: input.home ?? null,
    macs: input.macs ?? [],
    backup: {
      storage: required(storages[0], 'backup', 'storage', mode !== 'off'),
      ...(storages.length > 1 ? { storages } : {}),
      maxAgeMs: get((s) => s.backup?.maxAge) ?? DEFAULT_MAX_AGE_MS,
      beforeFailover: get((s) => s.backup?.beforeFailover) ?? 'when-source-alive',
      requireVerified: get((s) => s.backup?.requireVerified) ?? false,
      mode: get((s) => s.backup?.mode) ?? 'auto',
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      keep: get((s) => s.backup?.keep) ?? null,
    },
    failover: {
      auto: get((s) => s.failover?.auto) ?? false,
      identity: get((s) => s.failover?.identity) ?? 'new-vmid',
      proof: get((s) => s.failover?.proof) ?? 'stopped',
      returnRisk: get((s) => s.failover?.returnRisk) ?? 'refused',
      autostart: get((s) => s.failover?.autostart) ?? 'pve',
      unseenRisk: get((s) => s.failover?.unseenRisk) ?? 'refused',
      cooldownMs: get((s) => s.failover?.cooldown) ?? HOUR_MS,
      maxPerDay: get((s) => s.failover?.maxPerDay) ?? 2,
      restoreStorage: required(
        get((s) => s.failover?.restoreStorage)?.rootfs,
        'failover',
        'restoreStorage',
        mode === 'protect',
      ),
      mountStorage: get((s) => s.failover?.restoreStorage)?.mounts ?? {},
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
      verifyMs: get((s) => s.failover?.verify) ?? 2 * MINUTE_MS,
      restart: get((s) => s.failover?.restart) ?? 1,
    },
    elsewhere: {},
    hooks: { before: resolveHooks('before', layers, shared), after: resolveHooks('after', layers, shared) },
  };
  if (guest.failover.identity === 'same-vmid') requireShell(cluster, layers, 'identity', shared);
  if (guest.failover.restoreVia !== 'api') requireShell(cluster, layers, 'restoreVia', shared);
  warnAboutUnsupportedTargets(guest, shared);
  const { standby } = mode === 'protect' ? resolveStandby(guest, layers, shared) : {};
  if (standby === undefined) return guest;
  // A guest with a standby is expected to recover within a minute, so three polls are enough.
  const usesShortNodeGrace = hasShortInterval && get((s) => s.nodeGrace) === undefined;
  return { ...guest, standby: usesShortNodeGrace ? { ...standby, nodeGraceMs: MINUTE_MS / 3 } : standby };
}

function cleanupOf(given: number | 'never' | undefined): Pick<ProtectedGuest, 'cleanupMs'> {
  return typeof given === 'number' ? { cleanupMs: given } : {};
}

function drillOf(given: Settings['drill']): Pick<ProtectedGuest, 'drill'> {
  return typeof given === 'object' && given.every !== undefined
    ? { drill: { everyMs: given.every, between: given.between ?? null } }
    : {};
}

/**
 * Reports settings that need a root shell when the inventory names none. The problem appears where the setting is
 * written.
 */
function requireShell(
  cluster: string,
  layers: readonly SettingsLayer[],
  key: 'restoreVia' | 'identity',
  { context, clusters }: GuestResolveContext,
): void {
  const from = layers.find(({ settings }) => settings.failover?.[key] !== undefined);
  const main = clusters.mainFiles.get(cluster);
  if (from === undefined || main === undefined || main.input.shell !== undefined) return;
  context.report.add(
    from.part,
    [...from.path, 'failover', key],
    `needs a root shell on the nodes of ${cluster}`,
    `add shell: { ssh: { … } } (or shell: local) next to api in ${main.file}`,
  );
}

function resolveHooks(
  when: 'before' | 'after',
  layers: readonly SettingsLayer[],
  shared: GuestResolveContext,
): readonly Hook[] {
  for (const { part, path, settings } of layers) {
    const given = settings.hooks?.[when];
    if (given !== undefined) return shared.hooks.resolve(part, [...path, 'hooks', when], given);
  }
  return shared.hooks.global(when);
}

function resolveChecks(
  name: string,
  input: GuestInput,
  mode: string,
  part: ParsedFile,
  shared: GuestResolveContext,
): ProtectedGuest['checks'] {
  const path = [...entryPath(part, name), 'checks'];
  const given = input.checks ?? [];
  if (given.length === 0 && mode !== 'off') {
    shared.context.report.missing(
      part,
      path,
      'add at least one check, for example - tcp: 10.0.0.53:53, or - runs: true for a VM without a reachable service',
    );
  }
  return resolvePrograms(given, part, path, shared.context).map((check) =>
    'container' in check ? { ...check, container: name } : check,
  );
}
