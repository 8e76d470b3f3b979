/**
 * Finds out whether a `.pxarexclude` file has kept an old container's files out of its backups. Only Proxmox Backup
 * Server obeys that file, and neither the config nor the task log shows it.
 */

import { tookOverFrom } from '../../decide/copies/find-copies.ts';
import type { LeftoverInput } from '../../decide/leftovers/cleanup.ts';
import type { UniqueData, UniqueDataInput } from '../../decide/leftovers/unique-data.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { isPbsSnapshot } from '../../model/cluster/volid.ts';
import type { Copy } from '../../model/decision.ts';
import { backupStoragesIn } from '../../model/inventory/backup-storages.ts';
import type { PveApi } from '../../pve/api.ts';
import { parsePxarexclude } from '../../shell/pxarexclude.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { configText } from '../../util/text.ts';
import type { ActContext } from '../operation/context.ts';
import { runShellCommand } from '../operation/shell.ts';

type Known = Pick<LeftoverInput, 'guest' | 'observation'>;

interface Subject {
  readonly old: Copy;
  readonly history: UniqueDataInput['history'];
  readonly isOverwrite: boolean;
}

/** Empty: such a loss is ruled out. */
export async function findPxarexcluded(
  context: ActContext,
  api: PveApi,
  known: Known,
  { old, history, isOverwrite }: Subject,
): Promise<UniqueData[]> {
  // Before an overwrite, the changes that the successor lacks go into a new archive.
  const isArchived = isOverwrite && (history.kind !== 'whole' || history.usedBy !== undefined);
  if (old.type === 'qemu' || !reliesOnBackupServer(known, old, isArchived)) return [];
  const loss = { name: 'pxarexclude', isArchivable: false };
  const unverified = (why: string): UniqueData[] => [
    { ...loss, what: `any files that a .pxarexclude keeps out of its backups (${why})`, isUnverified: true },
  ];
  const shell = context.inventory.clusters[old.cluster]?.shell ?? null;
  if (shell === null) return unverified('only a root shell can search for one');
  try {
    const order = { kind: 'find-pxarexclude', vmid: old.vmid } as const;
    const what = `cannot search ${guestLabel(old)}`;
    const file = parsePxarexclude(
      await runShellCommand(context, api, { shell, nodes: [old.node], what, order }),
    );
    return file === null
      ? []
      : [{ ...loss, what: `the files that ${configText(file)} keeps out of its backups` }];
  } catch (error) {
    rethrowUnlessRequestFailed(error, context.signal);
    return unverified(messageOf(error));
  }
}

/** The successor's lineage line names the backup that it came from, unless that copy has been deleted. */
function reliesOnBackupServer(
  { guest, observation: { clusters } }: Known,
  old: Copy,
  isArchived: boolean,
): boolean {
  const successor = Object.values(clusters)
    .flatMap(({ lineages }) => lineages)
    .find(({ line }) => line.container === guest.name && tookOverFrom(line, old));
  if (successor !== undefined && isPbsSnapshot(successor.line.source)) return true;
  const own = backupStoragesIn(guest, old.cluster);
  return (
    (successor === undefined || isArchived) &&
    clusters[old.cluster]?.storages.some(({ storage, type }) => type === 'pbs' && own.includes(storage)) ===
      true
  );
}
