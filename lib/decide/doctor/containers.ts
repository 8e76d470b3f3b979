/** Checks each container: does it exist, does it answer, could ProxWarden act on it, would its original stay down. Pure. */
import { ctOrVm, isAbout, pctOrQm } from '../../model/guest-kind.ts';
import { formatAgo } from '../../units.ts';
import { probesPass } from '../health/verdict.ts';
import type { HaEntry } from '../../model/ha.ts';
import type { GuestDetail } from '../../model/observation.ts';
import type { Finding, Subject } from './facts.ts';
import { finding, type ClusterLook, type ContainerLook, type Look } from './look.ts';
import { checkReturns } from './returns.ts';
import { isLoopback } from '../../address.ts';
import { hostOf } from '../../model/probe.ts';
import { isOnlySeenToRun, ONLY_RUNS } from '../../model/only-runs.ts';
import { listed } from '../../text.ts';
import { isToRun } from '../nodes/ha-guard.ts';
import { downNow } from './suppose.ts';

export function checkContainers(look: Look): Finding[] {
  return look.clusters.flatMap((cluster) =>
    cluster.view === null
      ? []
      : cluster.containers.flatMap((one) => {
          const about: Subject = { cluster: cluster.name, kind: 'container', name: one.container.name };
          if (one.at === null) return missing(cluster, one, about);
          return [
            ...condition(cluster, one, look, about),
            ...answers(one, look, about),
            ...(one.isProtected ? served(cluster, one, about) : []),
            // Another finding says that HA manages the container, and what to do.
            ...(one.isProtected && managedByHa(cluster, one.at) === undefined
              ? checkReturns(cluster, one, look.facts.state, about)
              : []),
          ];
        }),
  );
}

function missing(
  cluster: ClusterLook,
  { container, incarnations }: ContainerLook,
  about: Subject,
): Finding[] {
  return [
    finding(
      'container-missing',
      about,
      `vmid ${container.vmid} is not in cluster ${cluster.name}, or the token may not see it${incarnations.problems.length > 0 ? ` (${incarnations.problems.join('; ')})` : ''}`,
      `correct vmid or cluster (${container.file}:${container.line}), or take it out; the token needs VM.Audit on /vms`,
    ),
  ];
}

/** Unlocking a guest during its backup would let others change or stop it, so that is never advised. */
function locked({ view }: ClusterLook, detail: GuestDetail, about: Subject): Finding {
  const { node, vmid, lock } = detail;
  const what = `${ctOrVm(detail)} on ${node} is locked (${lock ?? ''})`;
  const cut = view?.backupLocks?.find((one) => one.node === node && one.vmid === vmid)?.cut;
  if (cut === false)
    return {
      ...finding('container-locked', about, `${what} while a backup is running there`, null),
      level: 'note',
    };
  if (cut === undefined && lock === 'backup')
    return {
      ...finding(
        'container-locked',
        about,
        `${what}, and whether its backup is still running could not be verified`,
        'run `proxwarden doctor` again when its tasks have ended',
      ),
      level: 'warn',
    };
  return finding(
    'container-locked',
    about,
    `${what}: it can be neither backed up, stopped nor started`,
    `if no task is at work on it (a lock outlives a crash), on ${node}:`,
    [pctOrQm(detail, 'unlock')],
  );
}

function condition(
  cluster: ClusterLook,
  { container, at, detail, incarnations, isProtected }: ContainerLook,
  { facts }: Look,
  about: Subject,
): Finding[] {
  const found: Finding[] = [];
  if (incarnations.problems.length > 0)
    found.push(
      finding(
        'drift',
        about,
        incarnations.problems.join('; '),
        'correct the inventory, or the notes of that copy, then',
        [`proxwarden ack ${container.name}`],
      ),
    );
  const record = facts.state.containers[container.name];
  if (record?.error != null)
    found.push(
      finding(
        'hands-off',
        about,
        `nothing is done for it until somebody has looked: ${record.error.operation} failed ${formatAgo(record.error.at, facts.at)}: ${record.error.reason}`,
        'look into it, then',
        [`proxwarden ack ${container.name}`],
      ),
    );
  if (detail === null) return found;
  if (detail.template)
    found.push(
      finding(
        'container-template',
        about,
        `${ctOrVm(detail)} is a template: it never runs`,
        'correct its vmid',
      ),
    );
  // Restoring a hibernated virtual machine is blocked (target/vm-issues.ts), and unlocking or starting it doesn't help.
  const isHibernated = detail.lock === 'suspended';
  if (detail.lock !== null && !isHibernated && isProtected) found.push(locked(cluster, detail, about));
  if (detail.status === 'stopped' && !isHibernated && !detail.template)
    found.push(
      finding(
        'container-stopped',
        about,
        `${ctOrVm(detail)} is stopped${detail.lastTask === null ? '' : `, by ${detail.lastTask.user} (${detail.lastTask.type})`}: one that a person has stopped is left alone`,
        `start it, or set mode: off; on ${at?.node ?? 'its node'}:`,
        [pctOrQm(detail, 'start')],
      ),
    );
  if (isProtected && !container.failover.auto)
    found.push(
      finding(
        'auto-off',
        about,
        'it is watched, and failed over only by hand (failover.auto: false)',
        'set failover.auto: true when nothing else is left to do here',
      ),
    );
  const ha = managedByHa(cluster, at);
  if (ha !== undefined && isProtected)
    found.push(
      finding(
        'ha-managed',
        about,
        `Proxmox VE's own HA manager runs it (${ha.sid}, ${ha.state}), and two masters are one too many`,
        'leave it to HA and take it out of the inventory, or',
        [`ha-manager remove ${ha.sid}`],
      ),
    );
  return found;
}

/** The entry with which the HA manager keeps the container running. */
function managedByHa({ view }: ClusterLook, at: ContainerLook['at']): HaEntry | undefined {
  const entry = view?.ha.find((e) => isAbout(e.sid, at?.vmid ?? 0));
  return isToRun(entry) ? entry : undefined;
}

function answers(
  { container, at, detail, isProtected }: ContainerLook,
  look: Look,
  about: Subject,
): Finding[] {
  const probes = look.facts.observation.probes[container.name] ?? [];
  const found: Finding[] = [];
  const bad = probes.filter((p) => !p.ok);
  const isOff = detail?.status === 'stopped';
  const down = at !== null && downNow(look.facts.observation.clusters[at.cluster]).includes(at.node);
  if (bad.length > 0 && down)
    found.push(
      finding('check-fails', about, `it is down with its node ${at.node}`, 'what it waits for:', [
        `proxwarden status ${container.name}`,
      ]),
    );
  else if (bad.length > 0)
    found.push({
      ...finding(
        'check-fails',
        about,
        listed(bad.map((p) => `${p.probe}: ${p.reason}`)),
        isOff
          ? `first ${detail.lock === 'suspended' ? 'wake' : 'start'} it`
          : 'mend the service or the check: as it is, it counts towards a failover',
      ),
      level: probesPass(container, probes) ? 'warn' : 'fail',
    });
  if (isProtected && isOnlySeenToRun(container))
    found.push(
      finding(
        'only-runs',
        about,
        `${ONLY_RUNS}: one that hangs stays as it is, and after a failover it has to start and stay up, no more`,
        'name a port of it in checks, or install qemu-guest-agent in it and write agent: ping',
      ),
    );
  // In a lab all addresses are on this machine, and none of them outlives its container.
  if (!isProtected || detail === null || detail.ips.every(isLoopback)) return found;
  const hosts = container.checks.map((spec) => hostOf(spec)).filter((host) => isAddress(host));
  // The container may have an address of the other family that its config doesn't show (SLAAC, DHCP).
  const known = (host: string): boolean =>
    isLoopback(host) || detail.ips.some((ip) => ip.includes(':') === host.includes(':'));
  const elsewhere = [...new Set(hosts.filter((host) => !detail.ips.includes(host) && known(host)))];
  if (elsewhere.length > 0)
    found.push(
      finding(
        'check-elsewhere',
        about,
        `its checks go to ${listed(elsewhere)}, and its own address is ${listed(detail.ips)}: ${elsewhere.every(isLoopback) ? 'a forwarding on this machine' : 'a proxy'} may answer when it is dead, and that blocks a failover`,
        'let them go to its own address',
      ),
    );
  return found;
}

/** Whether the host is an address. Names are not resolved, since their addresses can change. */
function isAddress(host: string): boolean {
  return /^\d+\.\d+\.\d+\.\d+$/.test(host) || host.includes(':') || isLoopback(host);
}

/** Cases in which Proxmox VE itself would do better. */
function served({ facts, view }: ClusterLook, { at, detail }: ContainerLook, about: Subject): Finding[] {
  const found: Finding[] = [];
  const better =
    'Proxmox VE’s own HA can restart it elsewhere without the loss since the last backup (three votes needed): `ha-manager add`';
  if (at !== null && facts.replicated?.includes(at.vmid) === true)
    found.push(finding('replicated', about, 'it has a storage replication job', better));
  const storages = new Set(detail?.storages);
  const common = [...storages].filter((id) => view?.storages.some((s) => s.storage === id && s.shared));
  if (storages.size > 0 && common.length === storages.size)
    found.push(finding('disk-shared', about, `its disks are on shared storage (${listed(common)})`, better));
  return found;
}
