/** Checks test restores: the required privileges, the results, and leftover copies. Pure. */

import { destroyPartialCopyStep } from '../../../../decide/copies/half-restored.ts';
import { guestLabel, guestCommand } from '../../../../model/cluster/guest-kind.ts';
import { heldAt } from '../../../../model/cluster/privileges.ts';
import { DRILL_POOL } from '../../../../model/cluster/roles.ts';
import { drillHistoryText } from '../../../../model/copies/drill-text.ts';
import { roleInView } from '../../../../model/copies/guest-role.ts';
import { chained, guestStep } from '../../../../model/steps/steps.ts';
import { listed } from '../../../../util/text.ts';
import { grantPrivilegesStep } from '../cluster/privileges.ts';
import { finding, type ClusterContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';

export function checkDrills(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) => [
    ...checkDrillPrivileges(cluster),
    ...checkFailedDrills(cluster, context),
    ...checkUnknownTestCopies(cluster, context),
    ...checkInterruptedRestores(cluster, context),
  ]);
}

/** Whether the token may configure the NICs of copies in the drill pool; also true if its privileges are unread. */
export function mayCreateTestCopies({ facts: { privileges } }: Pick<ClusterContext, 'facts'>): boolean {
  return (
    privileges === null ||
    [`/pool/${DRILL_POOL}`, '/vms'].some((path) => heldAt(privileges, path).has('VM.Config.Network'))
  );
}

/** Checks the privileges for test copies, which are created in a dedicated pool where the token may configure NICs. */
function checkDrillPrivileges(cluster: ClusterContext): DoctorFinding[] {
  const { name, containers, facts } = cluster;
  const { tokenId } = facts;
  const about: Subject = { cluster: name, kind: 'credential', name: tokenId ?? 'token' };
  const wanted = containers.filter(({ guest, isProtected }) => isProtected && guest.drill != null);
  if (wanted.length === 0 || mayCreateTestCopies({ facts })) return [];
  return [
    finding(
      'drill-right',
      about,
      `the token lacks the privileges for test restores, so the backups of ${listed(wanted.map(({ guest }) => guest.name))} cannot be tested`,
      'grant it a pool for test copies (asks for the root password):',
      [grantPrivilegesStep(cluster)],
    ),
  ];
}

function checkFailedDrills(
  { name: cluster, containers }: ClusterContext,
  { facts }: DoctorContext,
): DoctorFinding[] {
  return containers.flatMap(({ guest: { name } }) => {
    const drilled = facts.drilled?.[name];
    if (drilled === undefined || drilled.last.failure === null) return [];
    const about: Subject = { cluster, kind: 'container', name };
    return [
      finding(
        'drill-failed',
        about,
        drillHistoryText(drilled, facts.at),
        'fix the cause, then repeat the test restore:',
        [`proxwarden drill ${name}`],
      ),
    ];
  });
}

/**
 * Finds test copies that belong to no drill known here. After losing its state, a ProxWarden host can't immediately
 * determine whether another host is using them.
 */
function checkUnknownTestCopies({ name, view }: ClusterContext, { facts }: DoctorContext): DoctorFinding[] {
  if (view === null) return [];
  return view.guests
    .filter((guest) => guest.lock !== 'create' && roleInView(view, guest) === 'test')
    .filter(({ vmid }) => facts.drilling?.includes(vmid) !== true)
    .map(({ vmid, node, type }) =>
      finding(
        'drill-left',
        { cluster: name, kind: 'node', name: node },
        `${guestLabel({ vmid, type })} is a leftover test copy; no known test restore is using it`,
        `check-and-failover deletes it a day after its test. To delete it now, make sure that no other host is running \`proxwarden drill\`, then run on ${node}:`,
        [`${guestCommand({ vmid, type }, 'stop')}; ${guestCommand({ vmid, type }, 'destroy')}`],
      ),
    );
}

/**
 * Finds leftovers of an interrupted restore of a test copy or standby. Only the vmid shows the copy's purpose, and its
 * disk is allocated at full size.
 */
function checkInterruptedRestores({ name, view }: ClusterContext, { facts }: DoctorContext): DoctorFinding[] {
  if (view === null) return [];
  return view.guests
    .filter((guest) => guest.lock === 'create' && !['copy', 'other'].includes(roleInView(view, guest)))
    .filter(({ vmid }) => facts.drilling?.includes(vmid) !== true)
    .map(({ vmid, node, type }) =>
      finding(
        'restore-left',
        { cluster: name, kind: 'node', name: node },
        `${guestLabel({ vmid, type })} is a leftover of an interrupted restore, and its disks use space`,
        `make sure that no other host is running \`proxwarden drill\` or refreshing a standby, then run on ${node}:`,
        [chained([guestStep({ vmid, type }, 'unlock'), destroyPartialCopyStep({ vmid, type })])],
      ),
    );
}
