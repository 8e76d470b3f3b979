/**
 * Classifies every key of a backup job by its effect on a failover. The source is Proxmox VE 9.2: its API schema and
 * vzdump. A key that is missing here is reported as not verified.
 */

/**
 * `read`: it selects the guests, the storage, the times, the mode or the retention, and `BackupJob` has it. `omits`: it
 * keeps data out of the backup. `opaque`: the API does not show its effect. `neutral`: the backup is the same.
 */
type JobKeyEffect = 'read' | 'omits' | 'opaque' | 'neutral';

const KEYS: Readonly<Record<JobKeyEffect, string>> = {
  read: 'all enabled exclude id mode node pool prune-backups schedule storage vmid',
  omits: 'exclude-path',
  // A hook script can change or move the archive, and `dumpdir` writes it outside of any storage.
  opaque: 'dumpdir script',
  // `stdexcludes` omits only temporary files. The API turns `dow` and `starttime` into `schedule`.
  neutral: `bwlimit comment compress digest dow fleecing ionice lockwait mailnotification mailto maxfiles next-run
    notes-template notification-mode notification-policy notification-target pbs-change-detection-mode performance pigz
    protected quiet remove repeat-missed starttime stdexcludes stop stopwait tmpdir type zstd`,
};

const EFFECTS: ReadonlyMap<string, JobKeyEffect> = new Map(
  (['read', 'omits', 'opaque', 'neutral'] as const).flatMap((effect) =>
    KEYS[effect].split(/\s+/).map((key) => [key, effect] as const),
  ),
);

/** Undefined: the key is unknown. */
export function jobKeyEffect(key: string): JobKeyEffect | undefined {
  return EFFECTS.get(key);
}
