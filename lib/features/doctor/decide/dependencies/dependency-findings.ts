/** Reports the dependencies that fail with a node whose guests need them. Pure. */
import { guestForCluster, restoreStoragesIn } from '../../../../decide/copies/clusters-and-vmids.ts';
import { finding, groupByNode, type DoctorContext, type GuestContext } from '../context.ts';
import { lossAdvice, lossText, machineName } from './dependency-text.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { isRestartedByHa, lossesWhile, type Loss } from './locate.ts';
import { lossesWithNode } from '../predictions/node-failure.ts';
import type { NotVerified } from '../not-verified.ts';

export function checkDependencies({ inventory, facts, clusters }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap(({ name: cluster, containers }) =>
    [...groupByNode(containers.filter(({ isProtected }) => isProtected))].flatMap(([node, guests]) => {
      const about: Subject = { cluster, kind: 'node', name: node };
      const lost = lossesWithNode(inventory, facts, { cluster, node });
      const alerts = lost.filter(({ kind }) => kind === 'notification');
      const [alert] = alerts.length === inventory.notify.to.length ? alerts : [];
      const needed = lost.filter(
        (loss) => guests.some((guest) => needs(guest, loss)) && !hasOwnFinding(loss, guests),
      );
      return [
        ...needed
          // A failed name server or gateway usually makes all endpoints unreachable.
          .filter(
            (loss) => loss.kind !== 'endpoint' || loss === needed.find(({ kind }) => kind === 'endpoint'),
          )
          .map((loss) => finding('dependency-on-node', about, lossText(loss), lossAdvice(loss))),
        ...(alert === undefined
          ? []
          : [
              finding(
                'alerts-on-node',
                about,
                `no alert would arrive while ${node} is down because ${lossText(alert)}`,
                lossAdvice(alert),
              ),
            ]),
      ];
    }),
  );
}

/** The predictions that rest on an assumption about a dependency. */
export function unverifiedDependencies({ inventory, facts, clusters }: DoctorContext): NotVerified[] {
  return clusters.flatMap(({ name: cluster, containers }) =>
    [...groupByNode(containers.filter(({ isProtected }) => isProtected))].flatMap(([node, guests]) => {
      const doubts = lossesWhile(
        inventory,
        facts,
        (machine) => machine.cluster === cluster && machine.node === node,
      ).filter(({ kind, machine }) => kind !== 'qdevice' && isRestartedByHa(facts, machine));
      return guests.flatMap((context) =>
        doubts
          .filter((loss) => needs(context, loss))
          .map((loss) => ({
            cluster,
            container: context.guest.name,
            key: loss.kind,
            text: `${lossText(loss)}; the prediction assumes that Proxmox HA restarts ${machineName(loss.machine)}`,
          })),
      );
    }),
  );
}

function needs({ guest, at }: GuestContext, { kind, cluster, name }: Loss): boolean {
  if (at === null || kind === 'notification' || kind === 'canary') return false;
  if (kind === 'fence') return cluster === at.cluster && name === at.node;
  if (kind !== 'storage' || cluster === null) return true;
  return [guestForCluster(guest, cluster).backup.storage, ...restoreStoragesIn(guest, cluster)].includes(
    name,
  );
}

/** See `runner-on-node` and `runner-in-container`. */
function hasOwnFinding({ kind, machine: { guest } }: Loss, guests: readonly GuestContext[]): boolean {
  return kind === 'host' && (guest === null || guests.some(({ at }) => at?.vmid === guest.vmid));
}
