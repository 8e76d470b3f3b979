/** Reads a VM's disks from a backup server. The client's messages are from Proxmox's source; unmeasured. */

import type { StorageSpec } from '../../spec.ts';
import { repository } from '../../storage/backup-server.ts';
import { Filling, withErrno } from '../../storage/filling.ts';
import { chunkProblem, pbsTrouble } from '../../storage/pbs.ts';
import type { Archive } from '../../storage/storage.ts';
import { TaskFailure } from '../../tasks.ts';
import type { Worker } from '../../tasks.ts';
import type { World } from '../../world.ts';
import { connectionLost } from '../container/extract.ts';
import type { RestoreVmRequest } from './create-vm.ts';
import { copySeconds, interruptible, type Source } from './vma.ts';

export function readSnapshot(
  world: World,
  worker: Worker,
  request: RestoreVmRequest,
  { archive, server }: { readonly archive: Archive; readonly server: StorageSpec },
): Source {
  const { servers } = world.storages;
  const { node } = request;
  const name = archive.volid.slice(archive.volid.indexOf(':backup/') + ':backup/'.length);
  const command = `/usr/bin/pbs-restore --repository ${repository(server.id)} ${name}`;
  const seconds = copySeconds(world, request, archive);
  const failed = (why: string): TaskFailure => new TaskFailure(`command '${command}' failed: ${why}`);
  const broken = (why: string): TaskFailure => {
    worker.log(`restore failed: ${why}`);
    return failed('exit code 255');
  };
  return {
    failed,
    async open() {
      const cut = world.storages.isCut(server, node);
      const refused = (await servers.readProblem(server, archive.vmid, cut)) ?? pbsTrouble(server, archive);
      if (refused !== null) throw broken(refused);
    },
    async read(disks) {
      const filling = new Filling(world, worker, disks, seconds);
      worker.log(`restore proxmox backup image: ${command}`);
      const writeError = await interruptible(filling.writeHalf(), failed);
      const lost = await connectionLost(world, worker, server, node);
      if (lost !== null) throw broken('connection closed because of a broken pipe');
      const trouble = archive.chunk ?? (world.storages.misreads(node) ? 'corrupt' : null);
      if (trouble !== null) throw broken(chunkProblem(trouble));
      const error = writeError ?? (await interruptible(filling.writeHalf(), failed));
      if (error !== null) throw broken(withErrno(error));
      const bytes = Math.round(archive.content.usedMiB * 1_048_576);
      worker.log(`restore image complete (bytes=${bytes}, duration=${seconds.toFixed(2)}s)`);
    },
  };
}
