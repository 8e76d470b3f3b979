/**
 * The rule before any deletion or overwrite: list what exists only on the copy. The copy is destroyed only if
 * each entry is in a verified archive, or an operator has accepted its loss. Pure.
 */

import { BACKUP_SNAPSHOT } from '../../model/cluster/backup-lock.ts';
import { isTask } from '../../model/cluster/guest-kind.ts';
import type { GuestDetail } from '../../model/cluster/observation.ts';
import { ownerOfVolume } from '../../model/cluster/volid.ts';
import { isShortened } from '../../model/copies/lineage.ts';
import { configText, listed } from '../../util/text.ts';
import { mayChangeData, type CopyHistory } from './copy-history.ts';

/** Something that is lost with a copy. An operator accepts the loss by its name. */
export interface Loss {
  readonly name: string;
  readonly what: string;
}

export interface UniqueData extends Loss {
  /** A backup of the copy that is created now would contain it. */
  readonly isArchivable: boolean;
  /** It is the data loss that the failover has reported. */
  readonly isFailoverLoss?: true;
  /** It may not exist. That stops an automatic deletion, but an operator's command only names it. */
  readonly isUnverified?: true;
}

type Contents = Pick<GuestDetail, 'config' | 'description'>;

export interface UniqueDataInput {
  /** Its config includes the paths that its backups exclude. */
  readonly copy: Contents & Pick<GuestDetail, 'vmid' | 'type'>;
  readonly history: { readonly kind: CopyHistory['kind']; readonly usedBy?: string | undefined };
  readonly snapshots?: readonly string[];
  /** The current copy; absent: `copy` was never in service. */
  readonly successor?: Contents;
  /** The successor's backup is restored over the copy. Otherwise the copy is deleted. */
  readonly isOverwrite?: boolean;
}

/** What exists only on the copy, and is destroyed with it. */
export function uniqueData(input: UniqueDataInput): UniqueData[] {
  const { copy, snapshots = [], successor } = input;
  const hasLongerNotes =
    successor !== undefined && isShortened(successor.description) && !isShortened(copy.description);
  return [
    ...uniqueWrites(input),
    ...snapshots
      // An interrupted backup of a container leaves its temporary snapshot behind.
      .filter((name) => copy.type === 'qemu' || name !== BACKUP_SNAPSHOT)
      .map((name) => ({ name: `snapshot:${name}`, what: `the snapshot ${name}`, isArchivable: false })),
    ...uniqueVolumes(input),
    ...(isUntouched(input) ? [] : (copy.config.excluded ?? [])).map(({ path }) => ({
      name: 'exclude-path',
      what: `the data of exclude-path (${configText(path)})`,
      isArchivable: false,
    })),
    ...(hasLongerNotes && !isUntouched(input)
      ? [{ name: 'notes', what: 'the end of its notes', isArchivable: true }]
      : []),
  ];
}

/** The name of what a copy has written. A failback that accepts this loss creates no archive. */
export function changesOf({ vmid }: { readonly vmid: number }): string {
  return `changes:${vmid}`;
}

function isUntouched({ history: { kind, usedBy } }: UniqueDataInput): boolean {
  return kind === 'unstarted' && usedBy === undefined;
}

function uniqueWrites({ copy, history: { kind, usedBy } }: UniqueDataInput): UniqueData[] {
  const writes = (what: string): UniqueData => ({ name: changesOf(copy), what, isArchivable: true });
  if (copy.config.mounts.length === 0) return [];
  if (kind === 'unrelated') return [writes('any changes that the current copy did not inherit')];
  if (kind === 'forgotten') return [writes('any changes from a period that the task log no longer covers')];
  if (usedBy !== undefined)
    return [
      writes(`the changes since it was ${kind === 'unstarted' ? 'restored' : 'replaced'} (task ${usedBy})`),
    ];
  return kind === 'partial'
    ? [{ ...writes('the only copy of any changes that the failover lost'), isFailoverLoss: true }]
    : [];
}

function uniqueVolumes(input: UniqueDataInput): UniqueData[] {
  const { copy, successor = copy, isOverwrite = false } = input;
  const { mounts, unused = [] } = copy.config;
  return [
    // A restore creates the volumes that its backup lacks empty.
    ...(isUntouched(input)
      ? []
      : mounts.filter(({ key, backup }) => !backup || !backsUp(successor.config, key))),
    ...unused,
  ]
    .filter(({ kind, key, source }) => {
      // Proxmox VE leaves the volumes of other guests alone.
      const isOwn = kind === 'volume' && (ownerOfVolume(source) ?? copy.vmid) === copy.vmid;
      return isOwn && !(isOverwrite && survivesOverwrite(copy, key, successor.config));
    })
    .map(({ key, source, backup }) => ({
      name: key,
      what: `the data of ${key} (${configText(source)})`,
      isArchivable: backup,
    }));
}

/** A restore over a VM replaces only the disks that are in the backup, and keeps the others as unused disks. */
export function survivesOverwrite(
  { type }: Pick<GuestDetail, 'type'>,
  key: string,
  restored: Contents['config'],
): boolean {
  return type === 'qemu' && !backsUp(restored, key);
}

function backsUp({ mounts }: Contents['config'], key: string): boolean {
  return mounts.some((mount) => mount.key === key && (mount.backup || mount.dumped === true));
}

/** Why a copy with this data is kept; null: there is none. */
export function whyIrreplaceable(data: readonly Loss[]): string | null {
  return data.length === 0 ? null : `destroying it would lose ${lossText(data)}`;
}

/** The same for a copy that was never in service. `tasks`: those since its restore, apart from our own test. */
export function whyUnstartedIsKept(
  copy: UniqueDataInput['copy'],
  tasks: readonly { readonly type: string }[],
  { isOverwrite = false } = {},
): string | null {
  // A test ends with a stop, and an interrupted backup leaves a QEMU process that has to be stopped.
  const use = tasks.find((task) => mayChangeData(task) && !isTask(task, 'restore', 'stop', 'shutdown'));
  return whyIrreplaceable(
    uniqueData({ copy, history: { kind: 'unstarted', usedBy: use?.type }, isOverwrite }),
  );
}

export function lossText(losses: readonly Loss[]): string {
  return listed(
    losses.map(({ what }) => what),
    Infinity,
  );
}

/** The value of `--accept-loss` that accepts these losses. */
export function lossNames(losses: readonly Loss[]): string {
  return [...new Set(losses.map(({ name }) => name))].join(',');
}
