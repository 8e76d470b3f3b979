/** The replication jobs of a world. Each one copies its guest to the first other node, every half hour. */

import type { World } from '../world.ts';

export interface ReplicationJob {
  readonly id: string;
  readonly type: 'local';
  readonly guest: number;
  readonly jobnum: number;
  readonly source: string;
  readonly target: string;
  readonly schedule: string;
}

export function replicationJobs({ spec, cfs, nodes }: World): ReplicationJob[] {
  return (spec.replicated ?? []).flatMap((guest) => {
    const source = cfs.find(guest);
    const target = nodes.all().find(({ name }) => name !== source)?.name ?? '';
    // Deleting a guest with `purge` removes its job.
    if (source === null) return [];
    return [{ id: `${guest}-0`, type: 'local', guest, jobnum: 0, source, target, schedule: '*/30' }];
  });
}
