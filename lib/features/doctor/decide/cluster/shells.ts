/**
 * Checks root shells on the nodes if they are needed: for a same-vmid failover, a restore with pct, or stopping an
 * orphan. Pure.
 */

import { configMoveObstacles } from '../../../../decide/copies/same-vmid.ts';
import type { Cluster, ProtectedGuest } from '../../../../model/inventory/inventory.ts';
import { listed } from '../../../../util/text.ts';
import { finding, type ClusterContext, type GuestContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';

/** The settings that need a root shell on some node of the cluster, such as `failover.identity: same-vmid (web)`. */
function shellUses(cluster: Cluster, guests: readonly ProtectedGuest[]): string[] {
  const ours = guests.filter((c) => c.cluster === cluster.name && c.mode === 'protect');
  const use = (what: string, users: readonly ProtectedGuest[]): string[] =>
    users.length === 0 ? [] : [`${what} (${listed(users.map((c) => c.name))})`];
  return [
    ...use(
      'failover.identity: same-vmid',
      ours.filter((c) => c.failover.identity === 'same-vmid'),
    ),
    ...use(
      'failover.restoreVia: shell',
      ours.filter((c) => c.failover.restoreVia === 'shell'),
    ),
    ...(ours.some((c) => c.failover.restoreVia === 'auto') ? ['failover.restoreVia: auto'] : []),
    ...(ours.some((c) => c.backup.copy !== undefined) ? ['backup.copy'] : []),
    ...(cluster.lowerVotes === undefined ? [] : ['lowerVotes: after-fence']),
    ...(cluster.orphans === 'stop' || Object.values(cluster.nodes).some((n) => n.orphans === 'stop')
      ? ['orphans: stop']
      : []),
  ];
}

export function checkShells(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) => [
    ...checkShellAccess(cluster, context),
    ...cluster.containers.flatMap((guest) => checkConfigMove(cluster, guest)),
  ]);
}

/**
 * Reports nodes without a working root shell. Moving a config needs a shell on any node; a restore with pct, and
 * lxc-stop, need one on the node concerned.
 */
function checkShellAccess(
  { name, config, facts }: ClusterContext,
  { inventory }: DoctorContext,
): DoctorFinding[] {
  const shells = facts.shells ?? [];
  const uses = shellUses(config, Object.values(inventory.guests));
  const none = shells.every(({ why }) => why !== null);
  return shells.flatMap(({ node, why, hint }) =>
    why === null
      ? []
      : [
          {
            ...finding(
              'shell-silent',
              { cluster: name, kind: 'node', name: node },
              `no root shell is available on the node (${why}); it is needed ${uses.length > 0 ? `for ${listed(uses)}` : 'to unlock a guest after an interrupted backup, which a token cannot do'}`,
              hint ??
                'check `shell` in the inventory; the ProxWarden host must be able to log in without a prompt',
            ),
            level: none && uses.length > 0 ? 'fail' : 'warn',
          },
        ],
  );
}

function checkConfigMove(
  { name, config, view, facts }: ClusterContext,
  context: GuestContext,
): DoctorFinding[] {
  const { guest, at, detail, backups, isProtected } = context;
  if (!isProtected || view === null || at === null || guest.failover.identity !== 'same-vmid') return [];
  const archived = backups[0]?.archived?.config ?? null;
  const obstacles = configMoveObstacles({
    guest,
    current: at,
    view,
    cluster: config,
    config: detail?.config ?? archived,
    isReplicated: facts.replicated?.includes(at.vmid),
  });
  return obstacles.map(({ what, fix }) =>
    finding(
      'same-vmid-blocked',
      { cluster: name, kind: 'container', name: guest.name },
      `the guest's config cannot be moved aside for a copy with the same vmid: ${what}`,
      fix,
    ),
  );
}
