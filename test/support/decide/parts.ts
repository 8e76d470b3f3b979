/** Plain objects of the model with harmless defaults, for the tests of decisions. */

import { parseCopyKey } from '../../../lib/decide/copies/names.ts';
import type { ArchivedConfig } from '../../../lib/model/cluster/guest-config.ts';
import type { GuestDetail, GuestView, ProbeResult } from '../../../lib/model/cluster/observation.ts';
import type { BackupView } from '../../../lib/model/cluster/storage.ts';
import type { DrillResult } from '../../../lib/model/copies/drill.ts';
import type { Lineage } from '../../../lib/model/copies/lineage.ts';
import type { Copy } from '../../../lib/model/decision.ts';
import type { ProtectedGuest } from '../../../lib/model/inventory/inventory.ts';
import type { GuestState } from '../../../lib/model/state/state.ts';
import type { Draft } from '../../draft.ts';

export const NOW = Date.UTC(2026, 10, 22, 12, 0, 0);
export const MINUTE = 60_000;
export const HOUR = 3_600_000;
export const GIB = 1024 ** 3;
export const MAC = 'BC:24:11:00:01:01';

/** An inventory entry, sections merged. */
export type ContainerPatch = Partial<Omit<ProtectedGuest, 'backup' | 'failover' | 'hooks'>> & {
  readonly backup?: Partial<ProtectedGuest['backup']>;
  readonly failover?: Partial<ProtectedGuest['failover']>;
  readonly hooks?: Partial<ProtectedGuest['hooks']>;
};

/** `dns`, vmid 101, automatic, requires the proof "stopped", may move to pve2 and pve3. */
export function containerOf(patch: ContainerPatch = {}): ProtectedGuest {
  const vmid = patch.vmid ?? 101;
  return {
    name: 'dns',
    file: 'home.yaml',
    line: 1,
    cluster: 'home',
    vmid,
    mode: 'protect',
    priority: 100,
    nodes: [
      { cluster: 'home', node: 'pve2' },
      { cluster: 'home', node: 'pve3' },
    ],
    require: 'all',
    checks: [
      { kind: 'tcp', host: '10.0.0.53', port: 53, label: 'tcp 10.0.0.53:53', timeoutMs: 1000, attempts: 1 },
    ],
    intervalMs: MINUTE,
    failureThreshold: 3,
    recoveryThreshold: 2,
    rebootGraceMs: 15 * MINUTE,
    serviceGraceMs: 0,
    nodeGraceMs: 0,
    home: null,
    macs: [],
    ...patch,
    backup: {
      storage: 'nas',
      maxAgeMs: 24 * HOUR,
      beforeFailover: 'when-source-alive',
      requireVerified: false,
      mode: 'snapshot',
      keep: null,
      ...patch.backup,
    },
    failover: {
      auto: true,
      autoRestart: false,
      identity: 'new-vmid',
      proof: 'stopped',
      returnRisk: 'refused',
      autostart: 'pve',
      cooldownMs: HOUR,
      maxPerDay: 2,
      unseenRisk: 'refused',
      restoreStorage: 'local',
      mountStorage: {},
      restoreVia: 'api',
      acceptLoss: [],
      vmids: Array.from({ length: 9 }, (_, index) => (index + 1) * 1_000_000 + vmid),
      placement: 'order',
      maxAttempts: 2,
      verifyMs: 2 * MINUTE,
      restart: 1,
      ...patch.failover,
    },
    elsewhere: patch.elsewhere ?? {},
    hooks: { before: [], after: [], ...patch.hooks },
  };
}

export function guestOf(node: string, vmid: number, patch: Partial<Draft<GuestView>> = {}): Draft<GuestView> {
  return {
    vmid,
    type: 'lxc',
    node,
    name: `ct${vmid}`,
    status: 'running',
    tags: [],
    lock: null,
    template: false,
    memMax: GIB,
    diskUsed: null,
    ...patch,
  };
}

export function detailOf(
  node: string,
  vmid: number,
  patch: Partial<Draft<GuestDetail>> = {},
): Draft<GuestDetail> {
  return {
    vmid,
    node,
    readAt: NOW,
    status: 'running',
    onboot: true,
    lock: null,
    protection: false,
    template: false,
    hostname: 'dns',
    macs: [MAC],
    ips: ['10.0.0.53'],
    description: '',
    tags: [],
    memMax: GIB,
    config: configOf(),
    lastTask: null,
    ...patch,
  };
}

/** An unprivileged container of 1 GiB with a root disk of 8 GiB on vmbr0. */
export function configOf(patch: Partial<Draft<ArchivedConfig>> = {}): Draft<ArchivedConfig> {
  return {
    privileged: false,
    protection: false,
    template: false,
    arch: 'amd64',
    memory: GIB,
    features: ['nesting'],
    hookscript: null,
    devices: [],
    raw: [],
    mounts: [
      {
        key: 'rootfs',
        kind: 'volume',
        source: 'local:101/vm-101-disk-0.raw',
        path: '/',
        bytes: 8 * GIB,
        backup: true,
        options: {},
      },
    ],
    nets: [{ key: 'net0', bridge: 'vmbr0', tag: null, trunks: null }],
    ...patch,
  };
}

export function lineOf(patch: Partial<Lineage> = {}): Lineage {
  return {
    container: 'dns',
    cluster: 'home',
    node: 'pve2',
    vmid: 1_000_101,
    epoch: 1,
    supersedes: 'pve1/101@0',
    operation: 'op-20261122T100000-aaaaaa',
    source: 'nas:backup/vzdump-lxc-101-2026_11_22-09_00_00.tar.zst',
    phase: 'live',
    at: NOW - 2 * HOUR,
    ...patch,
  };
}

export function copyOf(patch: Partial<Copy> = {}): Copy {
  return {
    cluster: 'home',
    node: 'pve1',
    vmid: 101,
    epoch: 0,
    phase: 'original',
    since: 0,
    operation: null,
    ...patch,
  };
}

/** The archive `nas:backup/ct101-60min`, of this container, one hour old. */
export function backupOf(
  patch: Partial<Draft<BackupView>> & { readonly minutes?: number } = {},
): Draft<BackupView> {
  const { minutes = 60, vmid = 101, ...rest } = patch;
  return {
    cluster: 'home',
    storage: 'nas',
    volid: `nas:backup/ct${vmid}-${minutes}min`,
    vmid,
    at: NOW - minutes * MINUTE,
    size: GIB,
    notes: '',
    protected: false,
    verification: null,
    encrypted: null,
    unfinished: null,
    damaged: null,
    archived: {
      macs: [MAC],
      hostname: 'dns',
      onboot: true,
      lineage: null,
      description: '',
      tags: [],
      bridges: ['vmbr0'],
      ips: ['10.0.0.53'],
      config: configOf(),
    },
    problem: null,
    ...rest,
  };
}

export function archivedOf(
  patch: Partial<NonNullable<Draft<BackupView>['archived']>>,
): Draft<BackupView>['archived'] {
  const { archived } = backupOf();
  return archived === null ? null : { ...archived, ...patch };
}

export function probeOf(
  how: 'ok' | 'silent' | 'refused' | 'unasked',
  probe = 'tcp 10.0.0.53:53',
): Draft<ProbeResult> {
  switch (how) {
    case 'ok':
      return { probe, ok: true, answered: true, latencyMs: 3, reason: 'responded in 3 ms', attempts: 1 };
    case 'refused':
      return { probe, ok: false, answered: true, latencyMs: 1, reason: 'connection refused', attempts: 1 };
    case 'unasked':
      return { ...probeOf('silent', probe), reason: 'name not found: dns.home', unknown: true };
    case 'silent':
      return {
        probe,
        ok: false,
        answered: false,
        latencyMs: null,
        reason: 'no response within 1 s',
        attempts: 1,
      };
  }
}

/** Freezes a value and everything in it. */
export function deepFreeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null && !Object.isFrozen(value)) {
    Object.freeze(value);
    for (const inner of Object.values(value)) deepFreeze(inner);
  }
  return value;
}

/** The state's memory of a container's config. */
export function identityOf(): NonNullable<GuestState['identity']> {
  return {
    cluster: 'home',
    vmid: 101,
    macs: [MAC],
    ips: ['10.0.0.53'],
    onboot: true,
    memMax: GIB,
    readAt: NOW,
  };
}

/** A key as an incarnation of `home`. */
export function at(key: string, patch: Partial<Copy> = {}): Copy {
  const parsed = parseCopyKey(key);
  if (parsed === null) throw new Error(`${key} is no incarnation key`);
  const { cluster, ...place } = parsed;
  return copyOf({
    ...place,
    ...(cluster === null ? {} : { cluster }),
    phase: parsed.epoch === 0 ? 'original' : 'live',
    ...patch,
  });
}

/** The result of a test restore. */
export const TESTED: DrillResult = {
  operation: 'op-1',
  at: NOW,
  failure: null,
  level: 'starts',
  cluster: 'home',
  node: 'pve2',
  volid: 'nas:backup/x.tar.zst',
  backupAt: NOW - 4 * HOUR,
  restoreMs: 31_000,
  startMs: 3_000,
  answerMs: null,
  without: [],
  unasked: [],
};
