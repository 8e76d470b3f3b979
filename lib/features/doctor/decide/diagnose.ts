/** Runs all checks, and builds one line per subject with its findings. Pure. */

import { backupListProblem } from '../../../decide/backups/fresh-backup.ts';
import { restoreStoragesIn } from '../../../decide/copies/clusters-and-vmids.ts';
import { copyName } from '../../../decide/copies/names.ts';
import { freeSpaces } from '../../../decide/space/account.ts';
import { storedKind } from '../../../model/cluster/guest-kind.ts';
import { fencesIn, nodeKey } from '../../../model/cluster/node-key.ts';
import { drillHistoryText } from '../../../model/copies/drill-text.ts';
import { backupStoragesIn } from '../../../model/inventory/backup-storages.ts';
import { mayOnlyRestart } from '../../../model/inventory/consent.ts';
import { fenceName } from '../../../model/inventory/fence.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { formatDuration, formatSize, formatSpan } from '../../../util/units.ts';
import { checkArchiveSpace } from './backups/archive-space.ts';
import { checkBackupFrequency } from './backups/backup-frequency.ts';
import { checkBackupGaps } from './backups/backup-gaps.ts';
import { checkBackups } from './backups/backups.ts';
import { checkFrequentJobs } from './backups/frequent-jobs.ts';
import { checkBackupHooks } from './backups/hooks.ts';
import { checkLostAcls } from './backups/lost-acls.ts';
import { checkReplicas } from './backups/replicas.ts';
import { checkSharedDirectories } from './backups/shared-directory.ts';
import { checkDeletedCopies, checkUnprunedJobs } from './backups/unpruned-jobs.ts';
import { checkBootHold, hasBootRisk } from './cluster/boot-hold.ts';
import { checkClusters } from './cluster/cluster.ts';
import { checkEndpoints } from './cluster/endpoints.ts';
import { checkFences } from './cluster/fences.ts';
import { canariesSummary, checkCanaries, checkHost } from './cluster/host.ts';
import { checkInstances, unverifiedInstances, withResponsibleNode } from './cluster/instances.ts';
import { checkMutualBoot } from './cluster/mutual-boot.ts';
import { checkNetworkGuests } from './cluster/network-guests.ts';
import { checkPairs } from './cluster/pair.ts';
import { checkPrivileges } from './cluster/privileges.ts';
import { checkShells } from './cluster/shells.ts';
import { checkUnlistedNodes, withSuccessions } from './cluster/unlisted-nodes.ts';
import { checkVotes } from './cluster/votes.ts';
import { buildDoctorContext, type ClusterContext, type DoctorContext } from './context.ts';
import { checkDependencies, unverifiedDependencies } from './dependencies/dependency-findings.ts';
import type { DoctorFacts, DoctorFinding, FindingLevel, Subject } from './facts.ts';
import { checkDrills } from './guests/drills.ts';
import { checkGuests } from './guests/guests.ts';
import { checkMistakenGuests } from './guests/mistaken-guests.ts';
import { exposureText } from './guests/node-return.ts';
import { checkRestoreTimes } from './guests/restore-time.ts';
import { checkRestores } from './guests/restores.ts';
import { splitBrainExposures } from './guests/split-brain-exposure.ts';
import { checkStandbys } from './guests/standbys.ts';
import { checkStoragesAndTargets, usableTargets } from './guests/storages-and-targets.ts';
import { unverifiedSizes } from './guests/unpacked-sizes.ts';
import { unverifiedVmSizes } from './guests/vm-sizes.ts';
import { doubtfulPredictions, unverifiedSettings, type NotVerified } from './not-verified.ts';
import type { Consequence } from './predictions/consequence.ts';
import { predictConsequences } from './predictions/consequences.ts';

/** A subject that was checked. `summary` describes its state, without the findings. */
export interface SubjectLine extends Subject {
  /** `unknown`: the subject could not be checked. */
  readonly level: FindingLevel | 'ok' | 'unknown';
  readonly summary: string;
  readonly findings: readonly DoctorFinding[];
}

export interface Diagnosis {
  readonly lines: readonly SubjectLine[];
  readonly findings: readonly DoctorFinding[];
  readonly consequences: readonly Consequence[];
  /** What the consequences rely on and could not be checked. */
  readonly notVerified: readonly NotVerified[];
  /** No cluster could be observed. */
  readonly blind: boolean;
}

const RANK = { fail: 3, warn: 2, note: 1, ok: 0 } as const;

export function diagnose(inventory: Inventory, facts: DoctorFacts, only?: ReadonlySet<string>): Diagnosis {
  const context = buildDoctorContext(inventory, facts, only);
  const checked = [
    // Quorum comes first, since without it nothing else matters.
    ...checkVotes(context),
    ...checkHost(context),
    ...checkCanaries(context),
    ...checkNetworkGuests(context),
    ...checkDependencies(context),
    ...checkPrivileges(context),
    ...checkEndpoints(context),
    ...checkClusters(context),
    ...checkUnlistedNodes(context),
    ...checkFences(context),
    ...checkPairs(context),
    ...checkInstances(context),
    ...checkBootHold(context),
    ...checkMutualBoot(context),
    ...checkStoragesAndTargets(context),
    ...checkRestores(context),
    ...checkRestoreTimes(context),
    ...checkLostAcls(context),
    ...checkBackupHooks(context),
    ...checkReplicas(context),
    ...checkShells(context),
    ...checkGuests(context),
    ...checkMistakenGuests(context),
    ...checkSharedDirectories(context),
    ...checkBackups(context),
    ...checkArchiveSpace(context),
    ...checkUnprunedJobs(context),
    ...checkDeletedCopies(context),
    ...checkBackupFrequency(context),
    ...checkFrequentJobs(context),
    ...checkBackupGaps(context),
    ...checkDrills(context),
    ...checkStandbys(context),
  ]
    .map((finding) => ({ ...withResponsibleNode(context, finding), ...guestTypeOf(context, finding) }))
    .toSorted((a, b) => RANK[b.level] - RANK[a.level]);
  const { findings, consequences } = withSuccessions(context, {
    findings: checked,
    consequences: predictConsequences(inventory, facts, only),
  });
  return {
    lines: subjectLines(context, findings).map((subject) => {
      const own = findings.filter((f) => isSameSubject(f, subject));
      return {
        ...subject,
        ...guestTypeOf(context, subject),
        level: own[0]?.level ?? (subject.seen ? 'ok' : 'unknown'),
        findings: own,
      };
    }),
    findings,
    consequences,
    notVerified: [
      ...doubtfulPredictions(context, findings),
      ...unverifiedSettings(context),
      ...unverifiedDependencies(context),
      ...unverifiedSizes(context),
      ...unverifiedVmSizes(context, consequences),
      ...unverifiedInstances(context),
    ],
    blind: context.clusters.every((c) => c.view === null),
  };
}

function isSameSubject(a: Subject, b: Subject): boolean {
  return a.cluster === b.cluster && a.kind === b.kind && a.name === b.name;
}

function guestTypeOf({ clusters }: DoctorContext, { cluster, kind, name }: Subject): Pick<Subject, 'type'> {
  const guests = clusters.find((context) => context.name === cluster)?.containers ?? [];
  return kind === 'container'
    ? storedKind(guests.find((context) => context.guest.name === name)?.at ?? {})
    : {};
}

type Line = Subject & { readonly summary: string; readonly seen: boolean };

/** All checked subjects in display order, and any other subject that has a finding. */
function subjectLines(context: DoctorContext, findings: readonly DoctorFinding[]): Line[] {
  const { runner } = context.facts;
  const lines: Line[] = [
    {
      cluster: null,
      kind: 'runner',
      name: 'this machine',
      summary: `state in ${runner.stateDir}`,
      seen: true,
    },
    ...context.clusters.flatMap((cluster) => clusterLines(cluster, context)),
  ];
  for (const { cluster, kind, name } of findings)
    if (!lines.some((line) => isSameSubject(line, { cluster, kind, name })))
      lines.push({ cluster, kind, name, summary: '', seen: true });
  return lines;
}

function clusterLines(cluster: ClusterContext, context: DoctorContext): Line[] {
  const { name, facts, view, config } = cluster;
  const at = (kind: Subject['kind'], what: string, summary: string, seen = view !== null): Line => ({
    cluster: name,
    kind,
    name: what,
    summary: seen ? summary : 'not checked',
    seen,
  });
  const quorate = view?.nodes.filter((n) => n.online).length ?? 0;
  return [
    at(
      'cluster',
      name,
      view === null
        ? 'not reachable'
        : `Proxmox VE ${view.version ?? '?'}, ${view.standalone ? 'a stand-alone node' : `quorate, ${quorate} of ${view.nodes.length} nodes online${facts.qdevice === null || facts.qdevice === 'unread' ? '' : ' and a QDevice'}`}`,
    ),
    at('credential', facts.tokenId ?? 'token', 'has the required privileges', facts.privileges !== null),
    ...facts.endpoints.map((e) =>
      at(
        'endpoint',
        e.endpoint,
        `${e.node ?? ''}${e.certificate === null ? '' : `, certificate valid for ${formatDuration(e.certificate.expires - context.facts.at)}`}`,
        e.ok,
      ),
    ),
    ...(config.canaries.length > 0
      ? [
          at(
            'canaries',
            'canaries',
            canariesSummary(context, name),
            context.facts.observation.canaries.length > 0,
          ),
        ]
      : []),
    ...(view?.nodes ?? []).map((node) => at('node', node.name, nodeSummary(cluster, node.name))),
    ...storagesOf(cluster).map((id) => at('storage', id, storageSummary(cluster, id))),
    ...cluster.containers.map((c) => at('container', c.guest.name, guestSummary(cluster, c, context))),
  ];
}

function nodeSummary({ view, facts, config }: ClusterContext, name: string): string {
  const node = view?.nodes.find((n) => n.name === name);
  const free = node?.memTotal == null || node.memUsed === null ? null : node.memTotal - node.memUsed;
  const offset = facts.nodes.find((n) => n.name === name)?.clockOffsetMs;
  const fences = fencesIn(config, name).map((f) => {
    const read = view?.fences.find((r) => r.node === name && r.driver === fenceName(f));
    return f.driver === 'manual' ? 'manual' : `${fenceName(f)} (${read?.power ?? 'not read'})`;
  });
  return [
    node?.online === true ? 'online' : 'offline',
    ...(free === null ? [] : [`${formatSize(free)} of memory free`]),
    ...(offset == null
      ? []
      : [Math.abs(offset) < 1000 ? 'clock in sync' : `clock off by ${formatDuration(Math.abs(offset))}`]),
    fences.length === 0 ? 'no fence device' : `fence: ${fences.join(', ')}`,
  ].join(', ');
}

function storagesOf({ name, containers }: ClusterContext): string[] {
  return [
    ...new Set(
      containers.flatMap((c) => [
        ...backupStoragesIn(c.guest, name),
        ...(c.isProtected ? restoreStoragesIn(c.guest, name) : []),
      ]),
    ),
  ].toSorted();
}

function storageSummary({ view, facts }: ClusterContext, id: string): string {
  const on = view?.storages.filter((s) => s.storage === id && s.active) ?? [];
  const type = facts.storages?.find((s) => s.storage === id)?.type;
  const [first] = on;
  const free = freeSpaces(on);
  return [
    ...(type === undefined ? [] : [type]),
    first?.shared === true ? 'shared' : 'local',
    `on ${on.map((s) => s.node).join(', ') || 'no node'}`,
    ...(free.length === 0 ? [] : [`${formatSize(Math.min(...free))} free`]),
  ].join(', ');
}

function guestSummary(
  cluster: ClusterContext,
  context: ClusterContext['containers'][number],
  { inventory, clusters, facts }: DoctorContext,
): string {
  const { guest, at, choice, detail, isProtected } = context;
  const isPaired = cluster.config.pair !== undefined || inventory.mutual !== undefined;
  const where = at === null ? 'not found' : copyName(at, guest.cluster);
  if (!isProtected) return `${where}, observed only`;
  const places = clusters
    .flatMap((each) => usableTargets(context, each))
    .map((t) => (t.cluster === guest.cluster ? t.node : nodeKey(t)));
  const backup = choice?.chosen ?? null;
  const lack =
    backupListProblem(facts.observation, guest, at ?? guest) === null
      ? 'no usable backup'
      : 'backups not verified';
  const drilled = facts.drilled?.[guest.name];
  return [
    where,
    ...(mayOnlyRestart(guest.failover) ? ['automatic restart'] : []),
    guest.failover.auto ? 'automatic failover' : 'manual failover',
    places.length === 0 ? 'no target node' : `can move to ${places.join(' or ')}`,
    backup === null ? lack : `backup ${formatSpan(facts.at - backup.at)} old`,
    ...(drilled === undefined || drilled.last.failure !== null ? [] : [drillHistoryText(drilled, facts.at)]),
    ...(at === null || cluster.view === null
      ? []
      : [
          exposureText(
            splitBrainExposures(guest, at, cluster.view, detail?.onboot, isPaired),
            at.node,
            hasBootRisk(cluster, context, facts.state),
          ),
        ]),
  ].join(', ');
}
