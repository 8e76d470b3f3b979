/**
 * Resolves guests with everything that they inherit: built-in < global hooks < cluster defaults < file defaults <
 * guest.
 */

import type { ProtectedGuest } from '../../model/inventory/inventory.ts';
import type { Hook } from '../../model/inventory/references.ts';
import { DEFAULT_GRACE_MS, DEFAULT_REBOOT_GRACE_MS } from '../../model/inventory/update-limit.ts';
import { MINUTE_MS } from '../../util/units.ts';
import type { ParsedFile } from '../read/parsed-file.ts';
import type { GuestInput, Settings } from '../schema/guest.ts';
import { resolveBackupStoragesIn } from './backup-storages.ts';
import { warnAboutUnsupportedTargets } from './combinations.ts';
import { validGuestEntries, entryPath } from './entries.ts';
import { resolveBackup, resolveFailover, type GuestEntry } from './guest-sections.ts';
import { type SettingsLayer, type GuestResolveContext, settingsLayers, nearestSetting } from './layers.ts';
import { resolvePrograms } from './named-files.ts';
import { resolveBridges, resolveStandby, resolveTargets } from './targets.ts';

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
  const get: GuestEntry['get'] = (pick) => nearestSetting(layers, pick);
  const mode = get((s) => s.mode) ?? 'protect';
  const entry: GuestEntry = { cluster, name, input, part, layers, mode, get };
  const failback = get((s) => s.failback);
  const declaredMs = get((s) => s.interval) ?? MINUTE_MS;
  const intervalMs = Math.min(
    declaredMs,
    ...(input.checks ?? []).map((check) => check.intervalMs ?? declaredMs),
  );
  const hasShortInterval = intervalMs < MINUTE_MS;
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
    ...thresholdsOf(entry, hasShortInterval),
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
    backup: resolveBackup(entry, shared),
    failover: resolveFailover(entry, shared),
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

/** When a guest counts as down, and as up again. */
function thresholdsOf(
  { get }: GuestEntry,
  hasShortInterval: boolean,
): Pick<
  ProtectedGuest,
  | 'failureThreshold'
  | 'recoveryThreshold'
  | 'rebootGraceMs'
  | 'isRebootGraceSet'
  | 'serviceGraceMs'
  | 'nodeGraceMs'
> {
  // Short intervals get default grace periods. With one run a minute, reaching the failure threshold takes as long.
  const graceMs = hasShortInterval ? DEFAULT_GRACE_MS : 0;
  const rebootGraceMs = get((s) => s.rebootGrace);
  return {
    failureThreshold: get((s) => s.failureThreshold) ?? 3,
    recoveryThreshold: get((s) => s.recoveryThreshold) ?? 2,
    rebootGraceMs: rebootGraceMs ?? DEFAULT_REBOOT_GRACE_MS,
    ...(rebootGraceMs === DEFAULT_REBOOT_GRACE_MS ? { isRebootGraceSet: true } : {}),
    serviceGraceMs: get((s) => s.serviceGrace) ?? graceMs,
    nodeGraceMs: get((s) => s.nodeGrace) ?? graceMs,
  };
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
