/** Reports the dependencies that fail with a node whose guests need them. Pure. */
import { restoreStoragesIn } from '../../../../decide/copies/clusters-and-vmids.ts';
import { finding, groupByNode, type DoctorContext, type GuestContext } from '../context.ts';
import { lossAdvice, lossText, machineName } from './dependency-text.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { isRestartedByHa, lossesWhile, type Loss } from './locate.ts';
import { lossesWithNode } from '../predictions/node-failure.ts';
import type { NotVerified } from '../not-verified.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';

export function checkDependencies({ inventory, facts, clusters }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap(({ name: cluster }) =>
    [...guestsByNode(clusters, cluster)].flatMap(([node, guests]) => {
      const about: Subject = { cluster, kind: 'node', name: node };
      const lost = lossesWithNode(inventory, facts, { cluster, node });
      const alerts = lost.filter(({ kind }) => kind === 'notification');
      const [alert] = alerts.length === inventory.notify.to.length ? alerts : [];
      const needed = lost.filter(
        (loss) => guests.some((guest) => needs(guest, loss, lost)) && !hasOwnFinding(loss, guests),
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
  return clusters.flatMap(({ name: cluster }) =>
    [...guestsByNode(clusters, cluster)].flatMap(([node, guests]) => {
      const doubts = lossesWhile(
        inventory,
        facts,
        (machine) => machine.cluster === cluster && machine.node === node,
      ).filter(({ kind, machine }) => kind !== 'qdevice' && isRestartedByHa(facts, machine));
      return guests.flatMap((context) =>
        doubts
          .filter((loss) => needs(context, loss, doubts))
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

/** The protected guests that are in a cluster now, including those of other clusters. */
function guestsByNode(clusters: DoctorContext['clusters'], cluster: string): Map<string, GuestContext[]> {
  const all = clusters.flatMap(({ containers }) => containers);
  return groupByNode(all.filter(({ isProtected, at }) => isProtected && at?.cluster === cluster));
}

function needs({ guest, at }: GuestContext, { kind, cluster, name }: Loss, lost: readonly Loss[]): boolean {
  if (at === null || kind === 'notification' || kind === 'canary') return false;
  if (kind === 'fence') return cluster === at.cluster && name === at.node;
  if (kind !== 'storage' || cluster === null) return true;
  const backups = backupStoragesIn(guest, cluster);
  const isLost = (id: string): boolean =>
    lost.some((loss) => loss.kind === kind && loss.cluster === cluster && loss.name === id);
  return (
    restoreStoragesIn(guest, cluster).includes(name) || (backups.includes(name) && backups.every(isLost))
  );
}

/** See `runner-on-node` and `runner-in-container`. */
function hasOwnFinding({ kind, machine: { guest } }: Loss, guests: readonly GuestContext[]): boolean {
  return kind === 'host' && (guest === null || guests.some(({ at }) => at?.vmid === guest.vmid));
}
