/** Reports replicas that are newer than the backup that a failover would restore. Pure. */

import { newerReplicaText, rememberedReplicas } from '../../../../decide/backups/replicas.ts';
import { finding, type DoctorContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';

export function checkReplicas({ clusters, facts: { state } }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap(({ name, facts, containers }) =>
    containers.flatMap(({ guest, at, choice, isProtected }) => {
      const backup = choice?.chosen ?? null;
      if (!isProtected || at === null || backup === null) return [];
      const replicas = facts.replicas?.[at.node] ?? rememberedReplicas(state, at);
      const text = newerReplicaText(replicas, at, backup.at);
      return text === null
        ? []
        : [
            finding(
              'replica-newer',
              { cluster: name, kind: 'container', name: guest.name },
              text,
              `back up ${guest.name} more often, because a failover restores the backup; or use Proxmox HA for it instead`,
            ),
          ];
    }),
  );
}
