/**
 * The list of everything that a guest has and its backup lacks, wherever that is configured, and the rule that such
 * data blocks a restore until the inventory accepts its loss. Pure.
 */

import { keyRule } from '../../model/cluster/config-keys.ts';
import type { ArchivedConfig } from '../../model/cluster/guest-config.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { hasVerifiedExclusions, type Exclusions } from '../../model/cluster/node-version.ts';
import { mappingOf } from '../../model/cluster/resource-mappings.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { State } from '../../model/state/state.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { blockingIssue, issueOfSource, lossIssue, type RestoreIssue } from './issue.ts';

export interface Omission {
  /**
   * `volume`: excluded by its `backup` option. `detached`: an unused disk. `mount`: a directory or device of the node
   * as a mount point or a VM's disk. `raw-mount`: the same by a raw line. `device`: a disk as `dev0`. `share`: a
   * directory that a VM gets by virtiofs. `path`: vzdump's `exclude-path`.
   */
  readonly kind: 'volume' | 'detached' | 'mount' | 'raw-mount' | 'device' | 'share' | 'path';
  /** The config key, or `exclude-path`. */
  readonly key: string;
  /** The volume, the path or the directory mapping that has the data. */
  readonly source: string;
  /** The name by which `failover.acceptLoss` accepts the loss. */
  readonly name: string;
  /** For `path`: the file or the job that excludes it. */
  readonly by?: string;
}

type Omitting = Pick<ArchivedConfig, 'mounts' | 'unused' | 'raw' | 'devices' | 'excluded'>;

/** Empty: a backup with this config is complete. Snapshots are not part of a config, and no backup contains them. */
export function backupOmissions({ mounts, unused = [], raw, devices, excluded = [] }: Omitting): Omission[] {
  const of = (kind: Omission['kind'], key: string, source: string, name = key): Omission => ({
    kind,
    key,
    source,
    name,
  });
  return [
    ...mounts
      .filter(({ backup, dumped }) => !backup && dumped !== true)
      .map(({ kind, key, source }) => of(kind === 'volume' ? 'volume' : 'mount', key, source)),
    ...unused.map(({ key, source }) => of('detached', key, source)),
    ...raw.flatMap(({ key, value }) => {
      const source = keyRule('lxc', key)?.mounts === true ? mountEntryDataSource(value) : null;
      return source === null ? [] : [of('raw-mount', key, source, 'lxc.mount.entry')];
    }),
    ...devices.flatMap((device) => {
      const { key, path } = device;
      const mapping = mappingOf(device);
      if (mapping?.type === 'dir') return [of('share', key, mapping.id, `${key}-data`)];
      return isDiskDevice(path) ? [of('device', key, path)] : [];
    }),
    ...excluded.map(({ path, by }) => ({ ...of('path', 'exclude-path', path), by })),
  ];
}

/** Names the guest's data that no backup contains; empty: backups are complete. */
export function dataNotInBackup(config: ArchivedConfig): string[] {
  return [
    ...backupOmissions(config).map(({ kind, key, source }) => (kind === 'path' ? source : key)),
    // The backup has the data of such a disk, but the copy gets a volume in its place.
    ...config.mounts.filter(({ dumped }) => dumped).map(({ key }) => key),
  ];
}

/** The rule for every omission: a loss if the inventory accepts it by name, otherwise a blocker. `fix` avoids the loss. */
export function omissionIssue(
  { name, kind }: Pick<Omission, 'name' | 'kind'>,
  acceptLoss: readonly string[],
  what: string,
  fix: Advice | null,
): RestoreIssue {
  const accept = `set failover.acceptLoss: [${name}] to accept the loss`;
  const needsNewBackup = kind === 'volume' || kind === 'path';
  const issue = acceptLoss.includes(name)
    ? lossIssue(what, null)
    : fix !== null && needsNewBackup
      ? issueOfSource(what, fix, accept)
      : blockingIssue(what, fix === null ? accept : advice`${fix}; or ${accept}`);
  return { ...issue, omits: name };
}

/** Directories for temporary files, caches and logs, without whose content a guest works. */
const TRANSIENT_PATHS =
  /^\/?(tmp|var\/tmp|var\/cache|var\/log|run|var\/run|var\/lock|proc|sys|dev|lost\+found)(\/|$)/;

/**
 * The paths with data that a container's backup lacks. `byJobOn`: the storage, if a job may have created the backup;
 * null: ProxWarden creates it.
 */
export function excludedFromBackup(
  exclusions: Exclusions | undefined,
  { node, vmid }: { readonly node: string; readonly vmid: number },
  byJobOn: string | null,
): NonNullable<ArchivedConfig['excluded']> {
  const { paths = [], jobs = [] } = exclusions ?? {};
  const own = jobs.filter(
    ({ storage, vmids }) => byJobOn !== null && (storage ?? byJobOn) === byJobOn && vmids.includes(vmid),
  );
  return [
    ...paths.map((path) => ({ path, by: `/etc/vzdump.conf on ${node}` })),
    ...own.flatMap((job) => job.paths.map((path) => ({ path, by: `the backup job ${job.id}` }))),
  ].filter(({ path }) => !TRANSIENT_PATHS.test(path));
}

/** Exclusions that could never be read block nothing, since the guest would stay down for what is rarely set. */
export function exclusionNotes(facts: State['nodeVersions'], from: FailoverAction['from']): string[] {
  return from.type === 'qemu' || hasVerifiedExclusions(facts[nodeKey(from)])
    ? []
    : ['it was not verified whether its backup excludes any paths'];
}

/** Directories of /dev that contain no disks: graphics, sound, input, serial adapters, USB coordinator sticks … */
const NON_DISK_DEVICES =
  /^\/dev\/(dri|snd|input|serial|bus|net|char|usb|vfio|infiniband|nvidia-caps|dvb|accel|dma_heap|cpu|hugepages|mqueue|pts|shm|fd)(\/|$)/;
const DISK_DEVICES = /^\/dev\/(sd|hd|vd|xvd|nvme\d+n|mmcblk|md|dm-|loop|drbd|rbd|nbd|bcache|zd\d)/;

/** Virtual file systems that the kernel provides. Their content does not survive a reboot. */
const VIRTUAL_FILESYSTEMS =
  /^(proc|sysfs|tmpfs|devtmpfs|devpts|mqueue|hugetlbfs|cgroup2?|securityfs|debugfs|tracefs|configfs|bpf|fusectl)$/;

/** Whether a path in /dev leads to a disk, a partition or a logical volume. */
export function isDiskDevice(path: string): boolean {
  if (NON_DISK_DEVICES.test(path)) return false;
  // A path one directory deeper is an alias of a disk, or a logical volume in the volume group of that name.
  return DISK_DEVICES.test(path) || /^\/dev\/[^/]+\/./.test(path);
}

/** The first field of a raw line. As in fstab, a space is written as \040. */
export function mountEntrySource(entry: string): string {
  return (entry.trim().split(/\s+/)[0] ?? '').replaceAll('\\040', ' ');
}

/**
 * The source of a raw `lxc.mount.entry` line, if it may contain data that is in no backup: a directory, a disk, or a
 * remote export. Null: it only exposes kernel data, or devices other than disks.
 */
export function mountEntryDataSource(entry: string): string | null {
  const [, , type = ''] = entry.trim().split(/\s+/);
  const source = mountEntrySource(entry);
  if (source === '' || VIRTUAL_FILESYSTEMS.test(type)) return null;
  if (/^\/dev(\/|$)/.test(source)) return isDiskDevice(source) ? source : null;
  // A source without a path and a type belongs to the kernel.
  if (!source.startsWith('/')) return type === 'none' ? null : source;
  return /^\/(proc|sys|run)(\/|$)/.test(source) ? null : source;
}
