import type { VmSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { type Bench, list, WORLD } from '../../support/lab/world.ts';

/** On 9, three nodes and two VMs beside a container. */
export function vmWorld(more: Partial<VmSpec> = {}, rest: Partial<WorldSpec> = {}): WorldSpec {
  return {
    ...WORLD,
    pve: 9,
    vms: [
      {
        vmid: 201,
        node: 'pve1',
        hostname: 'home',
        running: true,
        onboot: true,
        tags: ['prod'],
        description: 'guest 201',
        diskMiB: 1024,
        services: [{ kind: 'http', host: '127.0.0.1', port: 8123 }],
        ...more,
      },
      { vmid: 202, node: 'pve2', hostname: 'router' },
    ],
    backups: [
      { vmid: 101, storage: 'nas', ageSeconds: 3600 },
      { vmid: 201, storage: 'nas', ageSeconds: 3600 },
    ],
    ...rest,
  };
}

export const VM = '/nodes/pve1/qemu/201';

/** The newest backup of a guest. */
export async function backupOf(bench: Bench, vmid: number): Promise<string> {
  const entries = list(
    await bench.data('pve1', 'GET', '/nodes/pve1/storage/nas/content', { content: 'backup', vmid }),
  );
  return String(entries[0]?.['volid']);
}
