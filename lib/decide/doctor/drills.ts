/** Checks test restores: may they be made, what were their results, and are there remains. Pure. */
import { ctOrVm, pctOrQm } from '../../model/guest-kind.ts';
import { roleIn } from '../../model/role.ts';
import { DRILL_POOL } from '../../roles.ts';
import { listed } from '../../text.ts';
import { drilledText } from '../drill/verdict.ts';
import { destroyHalfMade } from '../copies/half-restored.ts';
import type { Finding, Subject } from './facts.ts';
import { finding, type ClusterLook, type Look } from './look.ts';
import { heldAt } from '../../model/privileges.ts';
import { rightsCommand } from './rights.ts';

export function checkDrills(look: Look): Finding[] {
  return look.clusters.flatMap((cluster) => [
    ...rights(cluster),
    ...failed(cluster, look),
    ...left(cluster, look),
    ...cutShort(cluster, look),
  ]);
}

/** Whether the token may name the network cards of copies in their own pool; also true if its rights have not been read. */
export function mayMakeCopies({ facts: { privileges } }: Pick<ClusterLook, 'facts'>): boolean {
  return (
    privileges === null ||
    [`/pool/${DRILL_POOL}`, '/vms'].some((path) => heldAt(privileges, path).has('VM.Config.Network'))
  );
}

/** Checks the rights for test copies, which are made in a pool of their own, where the token may name network cards. */
function rights(cluster: ClusterLook): Finding[] {
  const { name, containers, facts } = cluster;
  const { tokenId } = facts;
  const about: Subject = { cluster: name, kind: 'credential', name: tokenId ?? 'token' };
  const wanted = containers.filter(({ container, isProtected }) => isProtected && container.drill != null);
  if (wanted.length === 0 || mayMakeCopies({ facts })) return [];
  return [
    finding(
      'drill-right',
      about,
      `it may not make test copies, so nobody knows whether ${listed(wanted.map(({ container }) => container.name))} would come back`,
      'this gives it a pool for them, with the password of root:',
      [rightsCommand(cluster)],
    ),
  ];
}

function failed({ name: cluster, containers }: ClusterLook, { facts }: Look): Finding[] {
  return containers.flatMap(({ container: { name } }) => {
    const drilled = facts.drilled?.[name];
    if (drilled === undefined || drilled.last.failure === null) return [];
    const about: Subject = { cluster, kind: 'container', name };
    return [
      finding('drill-failed', about, drilledText(drilled, facts.at), 'when it is mended, test it again:', [
        `proxwarden drill ${name}`,
      ]),
    ];
  });
}

/**
 * Finds test copies that no test here knows. After a lost state, a runner can't tell at once whether another one is testing
 * with them.
 */
function left({ name, view }: ClusterLook, { facts }: Look): Finding[] {
  if (view === null) return [];
  return view.guests
    .filter((guest) => guest.lock !== 'create' && roleIn(view, guest) === 'test')
    .filter(({ vmid }) => facts.drilling?.includes(vmid) !== true)
    .map(({ vmid, node, type }) =>
      finding(
        'drill-left',
        { cluster: name, kind: 'node', name: node },
        `${ctOrVm({ vmid, type })} is a test copy, and no test that is known here is at work on it`,
        `check-and-failover deletes it a day after its test; sooner, if no other machine runs \`proxwarden drill\` now, on ${node}:`,
        [`${pctOrQm({ vmid, type }, 'stop')}; ${pctOrQm({ vmid, type }, 'destroy')}`],
      ),
    );
}

/**
 * Remains of a test or a standby whose restore was cut short. Only the vmid says what the copy was for, and its disk has its
 * full size.
 */
function cutShort({ name, view }: ClusterLook, { facts }: Look): Finding[] {
  if (view === null) return [];
  return view.guests
    .filter((guest) => guest.lock === 'create' && !['copy', 'other'].includes(roleIn(view, guest)))
    .filter(({ vmid }) => facts.drilling?.includes(vmid) !== true)
    .map(({ vmid, node, type }) =>
      finding(
        'restore-left',
        { cluster: name, kind: 'node', name: node },
        `${ctOrVm({ vmid, type })} is what a cut restore has left, and its disks take room`,
        `if no other machine runs \`proxwarden drill\` or refreshes a standby now, on ${node}:`,
        [`${pctOrQm({ vmid, type }, 'unlock')} && ${destroyHalfMade({ vmid, type })}`],
      ),
    );
}
