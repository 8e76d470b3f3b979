/** Finds problems that would make each guest's restore fail, on each of its target nodes. Pure. */

import { guestForCluster } from '../../../../decide/copies/clusters-and-vmids.ts';
import { bridgeIssues, originOf, planBridges } from '../../../../decide/placement/bridges.ts';
import { compressedVolumeIssues } from '../../../../decide/placement/compressed-volumes.ts';
import { diskLayout, formerDisks } from '../../../../decide/placement/disk-layout.ts';
import { requiredDiskBytes } from '../../../../decide/placement/disk-space.ts';
import { guestIssues, restoreTarget } from '../../../../decide/placement/guest-issues.ts';
import { type ResourceNeeds, type RestoreIssue, lossIssue } from '../../../../decide/placement/issue.ts';
import { lastCardIssues } from '../../../../decide/placement/last-network-card.ts';
import { fitInView, leftOutOf, leftOutNotes, wantedSettings } from '../../../../decide/placement/left-out.ts';
import { targetIssues } from '../../../../decide/placement/node-issues.ts';
import { excludedFromBackup } from '../../../../decide/placement/omissions.ts';
import { rootSettingIssues, savedRootSettings } from '../../../../decide/placement/root-settings.ts';
import type { ArchivedConfig } from '../../../../model/cluster/guest-config.ts';
import { storedKind, type GuestRef } from '../../../../model/cluster/guest-kind.ts';
import { diskUsedBy, memoryUsedBy } from '../../../../model/cluster/guest-lookup.ts';
import { isNodeOnline } from '../../../../model/cluster/node-online.ts';
import { listed } from '../../../../util/text.ts';
import { finding, type ClusterContext, type GuestContext, type DoctorContext } from '../context.ts';
import type { DoctorFinding, Subject } from '../facts.ts';
import { checkPciDevices } from './pci-devices.ts';
import { usableTargets } from './storages-and-targets.ts';

export function checkRestores(context: DoctorContext): DoctorFinding[] {
  return context.clusters.flatMap((cluster) =>
    cluster.containers
      // Templates have a separate finding.
      .filter((guest) => guest.isProtected && guest.at !== null && guest.detail?.template !== true)
      .flatMap((guest) => {
        const about: Subject = { cluster: cluster.name, kind: 'container', name: guest.guest.name };
        return [
          ...checkGuestIssues(cluster, guest, about),
          ...checkSettings(context, guest, about),
          ...checkTargetIssues(context, guest, about),
          ...checkPciDevices(cluster, guest, about),
        ];
      }),
  );
}

/** The config in the backup that would be used, and the current config, which the next backup will contain. */
export function configsOf({ choice, backups, detail }: GuestContext): ArchivedConfig[] {
  const backup = (choice?.chosen ?? backups[0])?.archived?.config;
  return [...(backup === undefined ? [] : [backup]), ...(detail === null ? [] : [detail.config])];
}

function uniqueIssues(issues: readonly RestoreIssue[]): RestoreIssue[] {
  return [...new Map(issues.map((issue) => [issue.what, issue])).values()];
}

/** The inventory entry with the vmid of the current copy, since the messages are about that copy. */
function withCurrentVmid({ guest, at }: GuestContext): GuestContext['guest'] & Pick<GuestRef, 'type'> {
  return { ...guest, ...storedKind(at ?? {}), vmid: at?.vmid ?? guest.vmid };
}

function checkGuestIssues({ view }: ClusterContext, context: GuestContext, about: Subject): DoctorFinding[] {
  if (view === null) return [];
  const { at, detail, guest } = context;
  const exclusions = view.nodes.find(({ name }) => name === at?.node)?.version?.exclusions;
  // The next backup of a job lacks these, even if the newest one is complete.
  const next =
    at === null || detail === null || at.type === 'qemu'
      ? []
      : [
          {
            ...detail.config,
            excluded: excludedFromBackup(
              exclusions,
              at,
              context.choice?.chosen?.storage ?? guestForCluster(guest, at.cluster).backup.storage,
            ),
          },
        ];
  const issues = [...configsOf(context), ...next].flatMap((config) => [
    ...guestIssues(withCurrentVmid(context), config, view),
    ...lastCardIssues(guest, config),
  ]);
  return uniqueIssues(issues).map((issue) =>
    issueFinding(issue, issue.what, issue.severity === 'blocks', about),
  );
}

/** Reports a backup with unknown root-only settings, and the settings that the current copy lacks. */
function checkSettings({ facts }: DoctorContext, context: GuestContext, about: Subject): DoctorFinding[] {
  const { guest, detail, copies } = context;
  const record = facts.state.containers[guest.name];
  const trust = savedRootSettings(record, detail?.config);
  return [
    ...configsOf(context).flatMap((config) => rootSettingIssues(guest, config, trust)),
    ...leftOutNotes(record, copies.current).map((text) => lossIssue(`since its last move, ${text}`, null)),
  ].map((issue) => issueFinding(issue, issue.what, true, about));
}

/** Reports issues of individual target nodes. They are only warnings if another node can take the guest. */
function checkTargetIssues(
  { clusters, facts }: DoctorContext,
  context: GuestContext,
  about: Subject,
): DoctorFinding[] {
  const { at } = context;
  const view = clusters.find(({ name }) => name === at?.cluster)?.view ?? null;
  const places = clusters.flatMap((cluster) =>
    usableTargets(context, cluster).flatMap((target) =>
      cluster.view !== null && isNodeOnline(cluster.view, target.node)
        ? [{ target, there: cluster.view }]
        : [],
    ),
  );
  if (at === null) return [];
  const origin = originOf(context.guest, at, context.choice?.chosen ?? context.backups[0] ?? null);
  const [config = null] = configsOf(context);
  const content = {
    rootUsed: view === null ? null : diskUsedBy(view, at),
    backup: context.choice?.chosen ?? null,
  };
  const memory: Omit<ResourceNeeds, 'disk'> = {
    memory: config?.memory ?? context.detail?.memMax ?? null,
    memoryUsed: view === null ? null : memoryUsedBy(view, at),
  };
  const former = formerDisks(context.home, context.copies.superseded, facts.observation);
  const { failover, name: guestName } = context.guest;
  const leftOut = leftOutOf(facts.state.containers[guestName], context.copies.current);
  const settings = configsOf(context).flatMap((each) => wantedSettings(each, failover, leftOut));
  const byIssue = new Map<string, { issue: RestoreIssue; nodes: string[] }>();
  let free = places.length;
  for (const { target, there } of places) {
    const { node } = target;
    const { guest, issues: moved } = diskLayout({ guest: context.guest, config, former }, target, there);
    const needs: ResourceNeeds = {
      ...memory,
      disk: (storage) => ({
        bytes: requiredDiskBytes(storage, guest.failover, config, content),
        purpose: 'restore',
      }),
    };
    const sourceNode = at.cluster === target.cluster ? at.node : undefined;
    const own = { ...withCurrentVmid({ ...context, guest }), sourceNode };
    const onNode = restoreTarget(there, node);
    const bridges = config === null ? null : planBridges(guest, config, origin, target);
    const issues = uniqueIssues([
      ...(bridges === null ? [] : bridgeIssues(guest, bridges, there)),
      ...moved,
      ...targetIssues(own, bridges?.config ?? null, onNode, needs),
      ...fitInView(settings, failover, { from: at, to: target, view: there }).flatMap(
        ({ issue }) => issue ?? [],
      ),
      ...compressedVolumeIssues(own, config, onNode.storages, content.backup),
    ]);
    if (issues.some((issue) => issue.severity === 'blocks')) free -= 1;
    for (const issue of issues) {
      const known = byIssue.get(issue.what) ?? { issue, nodes: [] };
      known.nodes.push(node);
      byIssue.set(issue.what, known);
    }
  }
  return [...byIssue.values()].map(({ issue, nodes }) =>
    issueFinding(
      issue,
      `on ${listed(nodes)}: ${issue.what}`,
      issue.severity === 'blocks' && free === 0,
      about,
    ),
  );
}

/** A loss without a fix is either accepted in the inventory or unavoidable. */
function issueFinding(issue: RestoreIssue, text: string, fatal: boolean, about: Subject): DoctorFinding {
  if (issue.severity === 'tight') return finding('restore-tight', about, text, issue.fix);
  if (issue.severity === 'loses')
    return {
      ...finding('restore-loses', about, text, issue.fix),
      level: issue.fix === null ? 'note' : 'warn',
    };
  const id = issue.omits === 'exclude-path' ? 'backup-leaves-out' : 'restore-blocked';
  return { ...finding(id, about, text, issue.fix), level: fatal ? 'fail' : 'warn' };
}
