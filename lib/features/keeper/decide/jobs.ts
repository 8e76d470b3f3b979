/** The owner's backup jobs that nightly backups replace, and the jobs that take over when those end. Pure. */

import { freeingAdvice, spareArchives } from '../../../decide/backups/archive-space.ts';
import { jobCommand } from '../../../decide/backups/job-coverage.ts';
import { accountOf, spareFor, sharesSpace } from '../../../decide/space/account.ts';
import { lastArchiveBytes, nextArchiveBytes } from '../../../decide/space/archive-size.ts';
import type { GuestView } from '../../../model/cluster/guest-view.ts';
import type {
  BackupJob,
  BackupView,
  JobChange,
  StorageWith,
  StorageView,
} from '../../../model/cluster/storage.ts';
import { DEFAULT_COPY, type ProtectedGuest } from '../../../model/inventory/inventory.ts';
import { labelWithName } from '../../../model/rehearsal.ts';
import { textOf } from '../../../util/advice.ts';
import { groupBy, sum } from '../../../util/lists.ts';
import { listed } from '../../../util/text.ts';

/** Ends the comment of a job that `init` has disabled. Later releases look for these words. */
const MARK = '(disabled by ProxWarden until it is uninstalled)';
const MAX_COMMENT_LENGTH = 512;

export interface BackupStock {
  readonly jobs: readonly BackupJob[];
  readonly definitions: readonly StorageWith<'retention'>[];
  readonly guests: readonly GuestView[];
  readonly storages: readonly StorageView[];
  /** Each with the node that has listed it. */
  readonly archives: readonly (BackupView & { readonly node: string })[];
}

export function isReplaced({ enabled, comment = '' }: BackupJob): boolean {
  return !enabled && comment.includes(MARK);
}

function ownComment({ comment = '' }: BackupJob): string {
  return comment.replace(MARK, '').trim();
}

/** A comment without space for the mark stays whole, and `uninstall` then only names the job. */
export function replacing(job: BackupJob): JobChange {
  const comment = `${ownComment(job)} ${MARK}`.trim();
  const mark = comment.length > MAX_COMMENT_LENGTH ? {} : { comment };
  return { id: job.id, isNew: false, params: { enabled: '0', ...mark } };
}

export function givingBack(job: BackupJob): JobChange {
  const comment = ownComment(job);
  return {
    id: job.id,
    isNew: false,
    params: { enabled: '1', ...(comment === '' ? { delete: 'comment' } : { comment }) },
  };
}

/** What the job does that a nightly backup would not; null: nothing. */
export function specialtyOf({ unchecked = [], mode, excludesPaths }: BackupJob): string | null {
  if (unchecked.includes('script')) return 'runs a hook script';
  if (mode === 'stop') return 'stops its guests';
  return excludesPaths === true ? 'excludes paths' : null;
}

/** The step that gives these guests a job. Proxmox VE prunes by vmid, so its retention leaves space for the existing archives. */
export function newJobAdvice(
  vmids: readonly number[],
  { storage, mode }: { readonly storage: string; readonly mode: string },
  stock: BackupStock,
): string {
  const unlisted = stock.guests.find(
    ({ vmid, node }) =>
      vmids.includes(vmid) &&
      !stock.storages.some((each) => each.node === node && each.storage === storage && each.active),
  );
  if (unlisted !== undefined)
    return `wait until ${storage} is available on ${unlisted.node}, and add a job in Datacenter > Backup whose retention covers the archives there`;
  const counts = vmids.map(
    (vmid) => stock.archives.filter((each) => each.vmid === vmid && each.storage === storage).length,
  );
  const stem = `nightly-${Math.min(...vmids)}`;
  let id = stem;
  const taken = new Set(stock.jobs.map((job) => job.id));
  for (let n = 2; taken.has(id); n += 1) id = `${stem}-${n}`;
  const keep = Math.max(...counts) + 1;
  const params = {
    vmid: vmids.join(','),
    storage,
    schedule: '00:30',
    mode,
    compress: 'zstd',
    'prune-backups': `keep-last=${keep}`,
  };
  const job = { guests: vmids, storage, mode, retention: { 'keep-last': keep } };
  const first = [...stepsBeforeRun(job, stock), ...sizeChecks(job, stock)];
  return [...first, `run \`${jobCommand({ id, isNew: true, params })}\``].join('; then ');
}

/** The settings of a job that does what the guest's nightly backups did. */
export function jobSettingsOf(guest: ProtectedGuest | undefined): {
  readonly storage: string;
  readonly mode: string;
} {
  const { copy = DEFAULT_COPY, mode = 'auto' } = guest?.backup ?? {};
  return { storage: copy.from, mode: mode === 'auto' ? 'snapshot' : mode };
}

/** The step for the guests that `stepsBeforeRun` cannot count. Proxmox VE reports no use of a VM or a stopped container. */
export function sizeChecks(
  { guests, storage }: Pick<BackupJob, 'guests' | 'storage'>,
  stock: BackupStock,
): string[] {
  const unknown = stock.guests.filter(
    ({ vmid, diskUsed }) =>
      guests.includes(vmid) && (lastArchiveBytes(stock.archives, vmid) ?? diskUsed ?? 0) === 0,
  );
  return unknown.length === 0
    ? []
    : [
        `check that ${storage ?? 'its directory'} has the space for ${listed(unknown.map(labelWithName))}, whose size is unknown`,
      ];
}

/** What the owner has to do so that the job's next run leaves the reserve on each node. Empty: it fits. */
export function stepsBeforeRun(
  job: Pick<BackupJob, 'guests' | 'storage' | 'mode' | 'retention'>,
  stock: BackupStock,
): string[] {
  const rules =
    job.retention ?? stock.definitions.find(({ storage }) => storage === job.storage)?.retention ?? {};
  const retained = rules['keep-all'] === 1 ? Infinity : sum(Object.values(rules)) || Infinity;
  const covered = stock.guests.filter(({ vmid }) => job.guests.includes(vmid));
  return [...groupBy(covered, ({ node }) => node)].flatMap(([node, guests]) => {
    const onNode = stock.storages.filter((each) => each.node === node && each.active);
    const disk = onNode.find(({ storage }) => storage === job.storage);
    const account = accountOf(disk);
    if (disk === undefined || account === null)
      return `check the free space of ${job.storage ?? 'its directory'} on ${node}`;
    const here = stock.archives.filter(
      (each) =>
        each.node === node &&
        sharesSpace(
          disk,
          onNode.find(({ storage }) => storage === each.storage),
        ),
    );
    let [added, peak] = [0, 0];
    // A job takes its guests in this order, and prunes after each.
    for (const { vmid, diskUsed } of guests.toSorted((a, b) => a.vmid - b.vmid)) {
      const old = here.filter(
        (each) => each.vmid === vmid && each.storage === job.storage && !each.protected,
      );
      added += nextArchiveBytes(lastArchiveBytes(stock.archives, vmid), diskUsed).likely;
      peak = Math.max(peak, added + (job.mode === 'suspend' ? (diskUsed ?? 0) : 0));
      if (old.length >= retained) added -= Math.min(...old.map(({ size }) => size));
    }
    const missing = peak - spareFor(account, 'copy');
    return missing > 0 ? textOf(freeingAdvice(node, missing, spareArchives(here))) : [];
  });
}
