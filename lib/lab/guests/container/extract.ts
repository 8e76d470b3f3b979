import { MINUTE_MS } from '../../../util/units.ts';
import type { StorageSpec } from '../../spec.ts';
import { Filling, NO_SPACE, withErrno } from '../../storage/filling.ts';
import { isSnapshot } from '../../storage/names.ts';
import { chunkError, extractError, restoreCommand } from '../../storage/pbs.ts';
import type { Archive, Disk } from '../../storage/storage.ts';
import { isSubvolume } from '../../storage/types.ts';
import { amount } from '../../storage/vzdump-write.ts';
import { TaskAborted } from '../../tasks.ts';
import type { TaskFailure, Worker } from '../../tasks.ts';
import type { World } from '../../world.ts';
import type { CreateRequest } from './create.ts';

/** How much of the data written by a restore may still be in the Linux page cache. */
const UNWRITTEN_MIB = 1024;

interface Extraction {
  readonly archive: Archive;
  readonly disks: readonly Disk[];
  readonly failed: (reason: string) => TaskFailure;
}

/**
 * Extracts an archive, or throws the error that aborts the extraction. A stopped extraction ends only when all written
 * data is flushed, because the disk cannot be unmounted earlier.
 */
export async function extract(
  world: World,
  worker: Worker,
  request: CreateRequest,
  { archive, disks, failed }: Extraction,
): Promise<void> {
  const { usedMiB } = archive.content;
  const throughput = world.spec.throughputMiB ?? 100;
  const seconds = Math.max(0.5, usedMiB / throughput);
  const server = isSnapshot(archive) ? world.storages.demand(archive.storage, request.node) : null;
  const snapshot = server !== null;
  const command = server === null ? tarCommand(request.vmid) : restoreCommand(server, archive, request.vmid);
  const filling = new Filling(world, worker, disks, seconds);
  const failWith = (problems: readonly string[]): void => {
    for (const line of problems) worker.log(line);
    if (problems.length > 0) throw failed(`command '${command}' failed: exit code ${snapshot ? 255 : 2}`);
  };
  // A subvolume on ZFS compresses its data, and one without a size has no limit.
  const isTooSmall = disks.some(
    ({ volid, sizeMiB, content }) => !isSubvolume(volid) && content.usedMiB > sizeMiB,
  );
  try {
    if (!snapshot) worker.log(`extracting archive '${world.storages.pathOf(archive.volid)}'`);
    const writeError = await filling.writeHalf();
    failWith(
      server === null
        ? tarProblems(archive, world.storages.misreads(request.node))
        : ((await connectionLost(world, worker, server, request.node)) ??
            snapshotProblems(world, request, archive)),
    );
    // lxc-usernsexec exits with 0 when a signal ends its program, so the task goes on (measured on 9.2.11).
    if (!snapshot && /^unprivileged: 1$/m.test(archive.config) && world.storages.losesTar(request.node)) {
      world.core.event(`${request.node}: CT ${request.vmid} loses its tar`);
      await filling.writeHalf();
      for (const disk of disks) world.guests.rewrite(disk, { services: [] });
      return;
    }
    const error = writeError ?? (isTooSmall ? NO_SPACE : await filling.writeHalf());
    if (error !== null) failWith(writeProblems(error, snapshot));
  } catch (error) {
    if (!(error instanceof TaskAborted)) throw error;
    await filling.flush((Math.min(usedMiB / 2, UNWRITTEN_MIB) / throughput) * 1000);
    throw failed(`command '${command}' failed: received interrupt`);
  }
  if (snapshot) return;
  const bytes = Math.round(usedMiB * 1_048_576);
  worker.log(`Total bytes read: ${bytes} (${amount(usedMiB)}, ${amount(usedMiB / seconds)}/s)`);
}

/** How long the backup client waits for an unresponsive server (from the client's source). */
const PATIENCE_MS = 13 * MINUTE_MS;

/**
 * Returns the client's error if the server is lost during the restore, or null if the connection stays up. For an
 * unresponsive server, the error comes only after `PATIENCE_MS`.
 */
export async function connectionLost(
  { storages, core }: World,
  worker: Worker,
  server: StorageSpec,
  node: string,
): Promise<string[] | null> {
  const { servers } = storages;
  const begun = core.now();
  const isSilent = (): boolean => storages.isCut(server, node) || servers.stateOf(server) === 'silent';
  while (isSilent() && core.since(begun) < PATIENCE_MS) await worker.sleep(1_000);
  return isSilent() || servers.stateOf(server) === 'refusing'
    ? ['HTTP/2.0 connection failed', extractError('connection closed because of a broken pipe')]
    : null;
}

/** The snapshot's errors for this restore. On a node that corrupts reads, the checksum does not match. */
function snapshotProblems({ storages }: World, { node }: CreateRequest, archive: Archive): string[] {
  const trouble =
    archive.chunk ?? (archive.truncated !== false ? 'missing' : storages.misreads(node) ? 'corrupt' : null);
  return trouble === null ? [] : [chunkError(trouble)];
}

function tarProblems(archive: Archive, misread: boolean): readonly string[] {
  return archive.truncated !== false || misread ? TRUNCATED : [];
}

function writeProblems(error: string, snapshot: boolean): readonly string[] {
  if (snapshot) return [extractError(withErrno(error))];
  return [
    `tar: ./usr/lib/libcrypto.so.3: Cannot write: ${error}`,
    `tar: ./usr/lib/libssl.so.3: Cannot write: ${error}`,
    'tar: Exiting with failure status due to previous errors',
  ];
}

const TRUNCATED = [
  '/*stdin*\\ : Read error (39) : premature end ',
  'tar: Unexpected EOF in archive',
  'tar: Unexpected EOF in archive',
  'tar: Error is not recoverable: exiting now',
];

function tarCommand(vmid: number): string {
  return `lxc-usernsexec -m u:0:100000:65536 -m g:0:100000:65536 -- tar xpf - --zstd --totals --one-file-system -p --sparse --numeric-owner --acls --xattrs '--xattrs-include=user.*' '--xattrs-include=security.capability' '--warning=no-file-ignored' '--warning=no-xattr-write' -C /var/lib/lxc/${vmid}/rootfs --skip-old-files --anchored --exclude './dev/*'`;
}
