/** Checks each cluster as a whole: versions, clocks, nodes. For quorum see votes.ts. Pure. */
import { guestLabel, guestNoun } from '../../../model/cluster/guest-kind.ts';
import { roleInView } from '../../../model/copies/guest-role.ts';
import { formatDuration } from '../../../util/units.ts';
import { lowestEpochOf } from '../../../decide/copies/next-copy.ts';
import { isGuardTestedOn } from '../../../decide/nodes/ha-guard.ts';
import { requiredLevel } from '../../../decide/proof/proof.ts';
import { powerOnAdvice, poweredOffTime } from '../../../decide/nodes/switched-off.ts';
import type { DoctorFinding, Subject } from './facts.ts';
import { groupByNode, finding, type ClusterContext, type DoctorContext } from './context.ts';
import { listed } from '../../../util/text.ts';

/** From this offset on, comparing the ProxWarden host's time with timestamps in names and lists is unreliable. */
const CLOCK_WARN_MS = 5_000;
/** A backup whose timestamp is further in the future than this is not used (backups/choose.ts). */
const CLOCK_FAIL_MS = 60_000;
const OLDEST_SUPPORTED_MAJOR = 8;
/** The newest Proxmox VE version on which measurements were taken. */
const NEWEST_TESTED_VERSION = [9, 1] as const;

export function checkClusters(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) => {
    const about: Subject = { cluster: cluster.name, kind: 'cluster', name: cluster.name };
    const unread = cluster.facts.unread.map((text) => finding('unread', about, `not checked: ${text}`, null));
    if (cluster.view === null) return [...checkVisibility(cluster, context, about), ...unread];
    return [
      ...checkVersions(cluster, about),
      ...checkStandalone(cluster, about),
      ...checkNodes(cluster, context),
      ...checkLimits(cluster, context),
      ...checkUnlistedGuests(cluster, context, about),
      ...unread,
    ];
  });
}

/** Reports guests that were created after the inventory was written. */
function checkUnlistedGuests(
  { name, view }: ClusterContext,
  { inventory }: DoctorContext,
  about: Subject,
): DoctorFinding[] {
  const listedHere = Object.values(inventory.guests).filter((c) => c.cluster === name);
  if (view === null) return [];
  const others = view.guests.filter(
    (g) =>
      !g.template &&
      roleInView(view, g) === 'other' &&
      !listedHere.some((c) => lowestEpochOf(c, name, g.vmid) !== null),
  );
  if (others.length === 0) return [];
  const names = listed(others.map((g) => `${g.name || 'no name'} (${guestLabel(g)})`));
  return [
    finding(
      'unlisted',
      about,
      `not in the inventory, so nobody looks after it: ${names}`,
      'add what matters:',
      ['proxwarden init'],
    ),
  ];
}

function checkVisibility(
  { facts, name }: ClusterContext,
  context: DoctorContext,
  about: Subject,
): DoctorFinding[] {
  // In these cases a finding about the token or the endpoints already explains the problem.
  if (facts.credentialProblem !== null || facts.endpoints.every((e) => !e.ok)) return [];
  const why = context.facts.observation.clusters[name]?.problems ?? [];
  return [
    finding(
      'cluster-unseen',
      about,
      `no node with quorum answers: ${why.join('; ') || 'no endpoint has quorum'}`,
      context.facts.observation.clusters[name]?.leftAlone === undefined
        ? 'without quorum nothing is failed over; on a node:'
        : 'check-and-failover sees to it when something has to move; on a node:',
      ['pvecm status'],
    ),
  ];
}

function checkVersions({ view, facts }: ClusterContext, about: Subject): DoctorFinding[] {
  const read = facts.nodes.flatMap(({ name, version }) => (version === null ? [] : [{ name, version }]));
  if (read.length === 0 && view?.version != null) read.push({ name: 'it', version: view.version });
  const major = (version: string): number => Number(version.split('.')[0]);
  const found: DoctorFinding[] = [];
  const old = read.filter(({ version }) => major(version) < OLDEST_SUPPORTED_MAJOR);
  if (old.length > 0)
    found.push(
      finding(
        'version-unsupported',
        about,
        `${listed(old.map(({ name, version }) => `${name} runs Proxmox VE ${version}`))}: 8 or newer is needed`,
        'upgrade it',
      ),
    );
  const majors = [...new Set(read.map(({ version }) => major(version)))].toSorted((a, b) => a - b);
  if (majors.length > 1)
    found.push(
      finding(
        'version-mixed',
        about,
        `the nodes run Proxmox VE ${listed(read.map(({ name, version }) => `${version} (${name})`))}: a backup of a newer one may not restore on an older one`,
        'end the upgrade',
      ),
    );
  const fresh = [...new Set(read.map(({ version }) => version).filter(isNewerThanTested))];
  if (fresh.length > 0)
    found.push(
      finding(
        'version-unmeasured',
        about,
        `Proxmox VE ${listed(fresh)}: what ProxWarden knows was measured on 8.4 and 9.1; ${fresh.every(isGuardTestedOn) ? 'it takes this one to do as 9.1 does' : 'the guard against a returning original counts as absent (a failover from a dead node needs failover.autostart: proxwarden)'}`,
      ),
    );
  return found;
}

function isNewerThanTested(version: string): boolean {
  const [first = 0, second = 0] = version.split('.').map(Number);
  return (
    first > NEWEST_TESTED_VERSION[0] ||
    (first === NEWEST_TESTED_VERSION[0] && second > NEWEST_TESTED_VERSION[1])
  );
}

function checkStandalone(
  { name, config, view, containers }: ClusterContext,
  about: Subject,
): DoctorFinding[] {
  const ours = containers.filter((c) => c.isProtected);
  if (view?.standalone !== true || ours.length === 0) return [];
  const failedGate = ours.filter(({ guest }) => guest.nodes.every((target) => target.cluster === name));
  if (config.pair !== undefined && failedGate.length === 0) return [];
  return [
    finding(
      'standalone',
      about,
      failedGate.length === 0
        ? "it is a stand-alone node: when it dies, no other node can say so, and it is not powered off by itself: a person's word (`fence confirm`) or a plug that reads off is needed"
        : `it is a stand-alone node: what fails on it is restarted in place; when it dies, nothing takes over ${listed(failedGate.map((c) => c.guest.name))}`,
      failedGate.length === 0
        ? null
        : 'name a node of another cluster, or another stand-alone one: nodes: [CLUSTER/NODE]',
    ),
  ];
}

function checkNodes(
  { name, facts, view }: ClusterContext,
  { inventory, facts: { state } }: DoctorContext,
): DoctorFinding[] {
  return (view?.nodes ?? []).flatMap((node): DoctorFinding[] => {
    const about: Subject = { cluster: name, kind: 'node', name: node.name };
    if (!node.online) {
      const place = { cluster: name, node: node.name };
      const seenAt = state.lastSeenOnline[`${name}/${node.name}`] ?? 0;
      return [
        poweredOffTime(state, `${name}/${node.name}`, seenAt) === null
          ? finding('node-offline', about, 'it is offline', 'bring it back, or take it out of the inventory')
          : finding(
              'node-offline',
              about,
              'it had died, and ProxWarden has switched it off',
              `see why it died, then ${powerOnAdvice(inventory, place)}`,
            ),
      ];
    }
    if (node.apiAnswers !== true)
      return [
        finding('node-offline', about, 'it is in the cluster, and its API does not answer', 'on it:', [
          'systemctl restart pveproxy pvedaemon',
        ]),
      ];
    const offset = facts.nodes.find((n) => n.name === node.name)?.clockOffsetMs ?? 0;
    const off = Math.abs(offset);
    if (off < CLOCK_WARN_MS) return [];
    return [
      {
        ...finding(
          'clock-off',
          about,
          `its clock is ${formatDuration(off)} ${offset > 0 ? 'ahead of' : 'behind'} this machine's${off < CLOCK_FAIL_MS ? '' : ': ages of backups are wrong, and those “in the future” are refused'}`,
          'let both follow NTP; on the one that is wrong:',
          ['chronyc tracking', 'timedatectl'],
        ),
        level: off < CLOCK_FAIL_MS ? 'warn' : 'fail',
      },
    ];
  });
}

function checkLimits({ name, containers }: ClusterContext, { inventory }: DoctorContext): DoctorFinding[] {
  const { failoversPerHour } = inventory.limits;
  // All other guests of a failed node count as one failover.
  const oneByOne = containers.filter(
    ({ isProtected, guest: { failover } }) => isProtected && failover.auto && requiredLevel(failover) === 1,
  );
  return [...groupByNode(oneByOne)].flatMap(([node, on]) =>
    on.length <= failoversPerHour
      ? []
      : [
          finding(
            'limits-low',
            { cluster: name, kind: 'node', name: node },
            `${on.length} ${guestNoun(on.flatMap(({ at }) => at ?? []))}s on it are failed over on the cluster's word (proof: offline-accepted), and limits.failoversPerHour is ${failoversPerHour}: the others would wait for an hour`,
            'raise limits.failoversPerHour, or spread them',
          ),
        ],
  );
}
