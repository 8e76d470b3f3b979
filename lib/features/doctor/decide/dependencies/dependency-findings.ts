/** Reports the dependencies that fail with a node whose guests need them. Pure. */

import { restoreStoragesIn } from '../../../../decide/copies/clusters-and-vmids.ts';
import { backupStoragesIn } from '../../../../model/inventory/backup-storages.ts';
import type { Target } from '../../../../model/inventory/inventory.ts';
import { mainTargets } from '../../../../model/inventory/notify.ts';
import { finding, groupByNode, type DoctorContext, type GuestContext } from '../context.ts';
import type { DoctorFacts, DoctorFinding, Subject } from '../facts.ts';
import type { NotVerified } from '../not-verified.ts';
import { lossesWithNode } from '../predictions/node-failure.ts';
import { checkButtons } from './buttons.ts';
import type { Dependency } from './dependencies.ts';
import { lossAdvice, lossText, machineName, unlocatedText } from './dependency-text.ts';
import { isRestartedByHa, lossesWhile, unlocatedOn, type Loss } from './locate.ts';

export function checkDependencies({ inventory, facts, clusters }: DoctorContext): DoctorFinding[] {
  return clusters.flatMap(({ name: cluster }) =>
    [...guestsByNode(clusters, cluster)].flatMap(([node, guests]) => {
      const about: Subject = { cluster, kind: 'node', name: node };
      const lost = lossesWithNode(inventory, facts, { cluster, node });
      const alerts = lost.filter(({ kind }) => kind === 'notification');
      const [alert] = alerts.length === mainTargets(inventory.notify.to).length ? alerts : [];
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
          ? checkButtons(inventory.notify, about, alerts)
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
      const place = { cluster, node };
      const withNode = lossesWhile(
        inventory,
        facts,
        (machine) => machine.cluster === cluster && machine.node === node,
      );
      const restarted = withNode.filter(
        ({ kind, machine }) => kind !== 'qdevice' && isRestartedByHa(facts, machine),
      );
      const unlocated = unlocatedOn(inventory, facts, place).filter(
        ({ kind, name }) => !withNode.some((loss) => loss.kind === kind && loss.name === name),
      );
      const doubts = [
        ...restarted.map((loss) => ({
          ...loss,
          text: `${lossText(loss)}; the prediction assumes that Proxmox HA restarts ${machineName(loss.machine)}`,
        })),
        ...unlocated.map((each) => ({ ...each, text: unlocatedText(each, node) })),
        ...foreignMounts(facts, place),
      ];
      // One target that is known to work is enough.
      const alertsInDoubt =
        [...withNode, ...unlocated].filter(({ kind }) => kind === 'notification').length ===
        mainTargets(inventory.notify.to).length;
      return guests.flatMap((context) =>
        doubts
          .filter((doubt) =>
            doubt.kind === 'notification' ? alertsInDoubt : needs(context, doubt, [...withNode, ...doubts]),
          )
          .map(({ kind, text }) => ({ cluster, container: context.guest.name, key: kind, text })),
      );
    }),
  );
}

/** Shared directories that something else than Proxmox VE mounts, so that the API does not show their server. */
function foreignMounts(
  { clusters }: DoctorFacts,
  { cluster, node }: Target,
): (Dependency & { text: string })[] {
  return (clusters[cluster]?.storages ?? [])
    .filter(({ type, shared, location }) => type === 'dir' && shared && location?.mountPoint !== undefined)
    .map(({ storage }) => ({
      kind: 'storage',
      cluster,
      name: storage,
      host: '',
      text: `storage ${storage} is mounted outside of Proxmox VE; the prediction assumes that its server does not run on ${node}, which only a storage of type NFS or SMB would show`,
    }));
}

/** The protected guests that are in a cluster now, including those of other clusters. */
function guestsByNode(clusters: DoctorContext['clusters'], cluster: string): Map<string, GuestContext[]> {
  const all = clusters.flatMap(({ containers }) => containers);
  return groupByNode(all.filter(({ isProtected, at }) => isProtected && at?.cluster === cluster));
}

function needs(
  { guest, at }: GuestContext,
  { kind, cluster, name }: Dependency,
  lost: readonly Dependency[],
): boolean {
  if (at === null || kind === 'notification' || kind === 'canary') return false;
  if (kind === 'check') return name === guest.name;
  if (kind === 'fence') return cluster === at.cluster && name === at.node;
  if (kind === 'share') return Object.values(guest.failover.shares ?? {}).includes(name);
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
