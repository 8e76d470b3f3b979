/**
 * Checks that each guest exists, passes its checks and can be acted on, and that its original would stay stopped after
 * a failover. Pure.
 */

import { isHaStartRequested } from '../../../../decide/copies/ha-guard.ts';
import { problemAdvice } from '../../../../decide/copies/problem-advice.ts';
import { fullDiskOf, fullDiskText, resizeStep } from '../../../../decide/health/full-disk.ts';
import { mayHaveMovedAway, movedAwayAdvice } from '../../../../decide/health/migration.ts';
import { probesPass } from '../../../../decide/health/verdict.ts';
import { removeHaEntryStep } from '../../../../decide/remedies/ha-entries.ts';
import { unlockSteps } from '../../../../model/cluster/backup-lock.ts';
import { guestLabel, isHaSidOf, guestCommand } from '../../../../model/cluster/guest-kind.ts';
import type { HaEntry } from '../../../../model/cluster/ha.ts';
import { knownTask } from '../../../../model/cluster/last-task.ts';
import type { GuestDetail } from '../../../../model/cluster/observation.ts';
import { isRetired } from '../../../../model/copies/lineage.ts';
import { probeHost } from '../../../../model/inventory/probe.ts';
import { hasOnlyStatusCheck, STATUS_ONLY_TEXT } from '../../../../model/inventory/status-only-check.ts';
import { isLoopback } from '../../../../util/address.ts';
import { listed } from '../../../../util/text.ts';
import { formatAgo } from '../../../../util/units.ts';
import { finding, type ClusterContext, type GuestContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { offlineNodes } from '../predictions/simulate.ts';
import { checkNodeReturn } from './node-return.ts';

export function checkGuests(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) =>
    cluster.view === null
      ? []
      : cluster.containers.flatMap((guest) => {
          const about: Subject = { cluster: cluster.name, kind: 'container', name: guest.guest.name };
          if (guest.at === null) return missingGuestFindings(cluster, guest, about);
          return [
            ...checkCondition(cluster, guest, context, about),
            ...checkHealth(guest, context, about),
            ...(guest.isProtected ? checkNativeAlternatives(cluster, guest, about) : []),
            // A separate finding reports that HA manages the guest, and what to do.
            ...(guest.isProtected && activeHaEntry(cluster, guest.at) === undefined
              ? checkNodeReturn(cluster, guest, context, about)
              : []),
          ];
        }),
  );
}

function missingGuestFindings(
  cluster: ClusterContext,
  { guest, copies }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  return [
    finding(
      'container-missing',
      about,
      `vmid ${guest.vmid} is not in cluster ${cluster.name}, or the token cannot see it${copies.problems.length > 0 ? ` (${copies.problems.join('; ')})` : ''}`,
      `correct vmid or cluster (${guest.file}:${guest.line}), or remove the entry`,
    ),
  ];
}

/** Unlocking a guest during its task would let others change or stop it, so that is never advised. */
function lockFinding({ view, facts }: ClusterContext, detail: GuestDetail, about: Subject): DoctorFinding {
  const { node, vmid, lock } = detail;
  const what = `${guestLabel(detail)} on ${node} is locked (${lock ?? ''})`;
  const staleLock = view?.backupLocks?.find(
    (backupLock) => backupLock.node === node && backupLock.vmid === vmid,
  )?.cut;
  if (staleLock === false || facts.heldLocks?.includes(vmid) === true)
    return {
      ...finding(
        'container-locked',
        about,
        `${what} by a running ${staleLock === false ? 'backup' : 'task'}`,
        null,
      ),
      level: 'note',
    };
  if (staleLock === undefined && lock === 'backup')
    return {
      ...finding(
        'container-locked',
        about,
        `${what}; cannot verify whether the backup is still running`,
        'run `proxwarden doctor` again when its tasks have ended',
      ),
      level: 'warn',
    };
  const ifMoved = mayHaveMovedAway(detail) ? `${movedAwayAdvice(about.name)}. Otherwise, ` : '';
  return finding(
    'container-locked',
    about,
    `${what}, so it cannot be backed up, stopped or started`,
    `${ifMoved}if no task is using the guest (a crash can leave a stale lock), run on ${node}:`,
    staleLock === true ? unlockSteps(detail, detail.status) : [guestCommand(detail, 'unlock')],
  );
}

function checkCondition(
  cluster: ClusterContext,
  { guest, at, detail, copies, verdict, isProtected }: GuestContext,
  { facts }: DoctorContext,
  about: Subject,
): DoctorFinding[] {
  const found: DoctorFinding[] = [];
  if (copies.problems.length > 0) {
    const { text, fix } = problemAdvice(copies);
    found.push(finding('drift', about, text, fix));
  }
  const record = facts.state.containers[guest.name];
  if (record?.error != null)
    found.push(
      finding(
        'hands-off',
        about,
        `the guest is in the error state, so ProxWarden takes no action on it; ${record.error.operation} failed ${formatAgo(record.error.at, facts.at)}: ${record.error.reason}`,
        'fix the cause, then run:',
        [`proxwarden ack ${guest.name}`],
      ),
    );
  const full = fullDiskOf(facts.observation, copies.current);
  if (full !== null)
    found.push(
      finding(
        'guest-disk-full',
        about,
        `${fullDiskText(full)}, which neither a restart nor a failover would fix`,
        `delete files in the guest, or enlarge the disk on ${full.copy.node}:`,
        [resizeStep(full)],
      ),
    );
  if (detail === null) return found;
  if (detail.template)
    found.push(
      finding(
        'container-template',
        about,
        `${guestLabel(detail)} is a template, which cannot run`,
        'correct the vmid in the inventory',
      ),
    );
  // Restoring a hibernated virtual machine is blocked (vm-issues.ts), and unlocking or starting it doesn't help.
  const isHibernated = detail.lock === 'suspended';
  if (detail.lock !== null && !isHibernated && isProtected) found.push(lockFinding(cluster, detail, about));
  const task = knownTask(detail);
  const mayBeReplaced = isRetired(detail) || copies.problems.length > 0;
  const mayRunElsewhere = mayHaveMovedAway(detail) || verdict.kind === 'healthy';
  if (detail.status === 'stopped' && !isHibernated && !detail.template)
    found.push(
      finding(
        'container-stopped',
        about,
        `${guestLabel(detail)} is stopped${task === null ? '' : ` (${task.type} by ${task.user})`}; ProxWarden does not restart or fail over a manually stopped guest`,
        mayBeReplaced
          ? `do not start it while another copy may be in use; \`proxwarden decide ${guest.name} --explain\` shows what is known`
          : mayRunElsewhere
            ? `${movedAwayAdvice(guest.name)}; do not start it while it may be running elsewhere`
            : `set mode: off, or start the guest on ${at?.node ?? 'its node'}:`,
        mayBeReplaced || mayRunElsewhere ? [] : [guestCommand(detail, 'start')],
      ),
    );
  if (isProtected && !guest.failover.auto)
    found.push(
      finding(
        'auto-off',
        about,
        `automatic failover is off (failover.auto: false), so ProxWarden only ${guest.failover.autoRestart ? 'restarts the guest in place (failover.autoRestart), and ' : ''}alerts`,
        'fix any failures and warnings, then run `proxwarden drill --all` and `proxwarden init --auto`, or set failover.auto: true',
      ),
    );
  const ha = activeHaEntry(cluster, at);
  if (ha !== undefined && isProtected)
    found.push(
      finding(
        'ha-managed',
        about,
        `Proxmox HA manages the guest (${ha.sid}, ${ha.state}), which conflicts with ProxWarden`,
        'remove the guest from the inventory, or from HA:',
        [removeHaEntryStep(ha)],
      ),
    );
  return found;
}

/** The HA entry that keeps the guest running. */
function activeHaEntry({ view }: ClusterContext, at: GuestContext['at']): HaEntry | undefined {
  const entry = view?.ha.find((e) => isHaSidOf(e.sid, at?.vmid ?? 0));
  return isHaStartRequested(entry) ? entry : undefined;
}

function checkHealth(
  { guest, at, detail, isProtected }: GuestContext,
  context: DoctorContext,
  about: Subject,
): DoctorFinding[] {
  const probes = context.facts.observation.probes[guest.name] ?? [];
  const found: DoctorFinding[] = [];
  const bad = probes.filter((p) => !p.ok);
  const isOff = detail?.status === 'stopped';
  const down = at !== null && offlineNodes(context.facts.observation.clusters[at.cluster]).includes(at.node);
  if (bad.length > 0 && down)
    found.push(
      finding(
        'check-fails',
        about,
        `the guest is down because ${at.node} is offline`,
        'see what the failover is waiting for:',
        [`proxwarden status ${guest.name}`],
      ),
    );
  else if (bad.length > 0)
    found.push({
      ...finding(
        'check-fails',
        about,
        listed(bad.map((p) => `${p.probe}: ${p.reason}`)),
        isOff
          ? `${detail.lock === 'suspended' ? 'unless another guest has replaced it, resume' : 'start'} the guest first`
          : 'fix the service or the check; once a check has passed, its failures count toward a failover',
      ),
      level: probesPass(guest, probes) ? 'warn' : 'fail',
    });
  if (isProtected && hasOnlyStatusCheck(guest))
    found.push(
      finding(
        'only-runs',
        about,
        `${STATUS_ONLY_TEXT}; a hang would go unnoticed, and a failover would succeed as soon as the copy stays running`,
        'add a port under checks, or install qemu-guest-agent in the guest, enable it in the VM options, and add agent: ping',
      ),
    );
  // In a lab all addresses are on this machine, and none of them outlives its guest.
  if (!isProtected || detail === null || detail.ips.every(isLoopback)) return found;
  const hosts = guest.checks.map((spec) => probeHost(spec)).filter((host) => isIpAddress(host));
  // The guest may have an address of the other IP family that its config doesn't show (SLAAC, DHCP).
  const known = (host: string): boolean =>
    isLoopback(host) || detail.ips.some((ip) => ip.includes(':') === host.includes(':'));
  const foreignHosts = [...new Set(hosts.filter((host) => !detail.ips.includes(host) && known(host)))];
  if (foreignHosts.length > 0)
    found.push(
      finding(
        'check-elsewhere',
        about,
        `the checks use ${listed(foreignHosts)}, but the guest's address is ${listed(detail.ips)}; ${foreignHosts.every(isLoopback) ? 'a port forward on the ProxWarden host' : 'a proxy'} could respond while the guest is down, which can hide a failure or block a failover`,
        "point the checks at the guest's own address; if that has changed, run `proxwarden init`",
      ),
    );
  return found;
}

/** Host names are not resolved, since their addresses can change. */
function isIpAddress(host: string): boolean {
  return /^\d+\.\d+\.\d+\.\d+$/.test(host) || host.includes(':') || isLoopback(host);
}

/** Reports cases in which Proxmox VE's built-in features would protect the guest better. */
function checkNativeAlternatives(
  { facts, view }: ClusterContext,
  { at, detail }: GuestContext,
  about: Subject,
): DoctorFinding[] {
  const found: DoctorFinding[] = [];
  const better =
    'consider Proxmox HA (`ha-manager add`, needs three votes), which can restart the guest on another node without reverting to the last backup';
  if (at !== null && facts.replicated?.includes(at.vmid) === true)
    found.push(finding('replicated', about, 'the guest has a storage replication job', better));
  const storages = new Set(detail?.storages);
  const common = [...storages].filter((id) => view?.storages.some((s) => s.storage === id && s.shared));
  if (storages.size > 0 && common.length === storages.size)
    found.push(
      finding('disk-shared', about, `the guest's disks are on shared storage (${listed(common)})`, better),
    );
  return found;
}
