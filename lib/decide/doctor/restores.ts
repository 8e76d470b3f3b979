/** Finds problems that would make each container's restore fail, on each node that it may go to. Pure. */
import type { ArchivedConfig } from '../../model/guest-config.ts';
import { kindOnly, type Guest } from '../../model/guest-kind.ts';
import { diskUsedBy, memoryUsedBy } from '../../model/lookup.ts';
import { containerIssues, restoreTarget } from '../target/container-issues.ts';
import { targetIssues } from '../target/node-issues.ts';
import { diskNeed } from '../target/disk-space.ts';
import type { Needs, RestoreIssue } from '../target/issue.ts';
import type { Finding, Subject } from './facts.ts';
import { finding, type ClusterLook, type ContainerLook, type Look } from './look.ts';
import { usable } from './places.ts';
import { listed } from '../../text.ts';

export function checkRestores(look: Look): Finding[] {
  return look.clusters.flatMap((cluster) =>
    cluster.containers
      // Templates have a finding of their own.
      .filter((one) => one.isProtected && one.at !== null && one.detail?.template !== true)
      .flatMap((one) => {
        const about: Subject = { cluster: cluster.name, kind: 'container', name: one.container.name };
        return [...ofItsOwn(cluster, one, about), ...ofItsNodes(cluster, one, about)];
      }),
  );
}

/** The config in the backup that would be used, and the present one, which the next backup will have. */
function configsOf({ choice, backups, detail }: ContainerLook): ArchivedConfig[] {
  const backup = (choice?.chosen ?? backups[0])?.archived?.config;
  return [...(backup === undefined ? [] : [backup]), ...(detail === null ? [] : [detail.config])];
}

/** Removes repeated issues. */
function once(issues: readonly RestoreIssue[]): RestoreIssue[] {
  return [...new Map(issues.map((issue) => [issue.what, issue])).values()];
}

/** The entry with the vmid of today's copy, since the messages are about that copy. */
function todays({ container, at }: ContainerLook): ContainerLook['container'] & Pick<Guest, 'type'> {
  return { ...container, ...kindOnly(at ?? {}), vmid: at?.vmid ?? container.vmid };
}

function ofItsOwn({ view }: ClusterLook, one: ContainerLook, about: Subject): Finding[] {
  if (view === null) return [];
  const issues = configsOf(one).flatMap((config) => containerIssues(todays(one), config, view));
  return once(issues).map((issue) => said(issue, issue.what, issue.severity === 'blocks', about));
}

/** Issues of single nodes. If some nodes can take the container, those that can't are only a warning. */
function ofItsNodes(cluster: ClusterLook, one: ContainerLook, about: Subject): Finding[] {
  const { view } = cluster;
  const places = usable(one, cluster).filter(
    ({ node }) => view?.nodes.find((n) => n.name === node)?.online === true,
  );
  if (view === null || places.length === 0) return [];
  const [config = null] = configsOf(one);
  const content = {
    rootUsed: one.at === null ? null : diskUsedBy(view, one.at),
    backup: one.choice?.chosen ?? null,
  };
  const needs: Needs = {
    memory: config?.memory ?? one.detail?.memMax ?? null,
    memoryUsed: one.at === null ? null : memoryUsedBy(view, one.at),
    disk: (storage) => diskNeed(storage, one.container.failover, config, content),
  };
  const byIssue = new Map<string, { issue: RestoreIssue; nodes: string[] }>();
  let free = places.length;
  for (const { node } of places) {
    const issues = once(targetIssues(todays(one), config, restoreTarget(view, node), needs));
    if (issues.some((issue) => issue.severity === 'blocks')) free -= 1;
    for (const issue of issues) {
      const known = byIssue.get(issue.what) ?? { issue, nodes: [] };
      known.nodes.push(node);
      byIssue.set(issue.what, known);
    }
  }
  return [...byIssue.values()].map(({ issue, nodes }) =>
    said(issue, `on ${listed(nodes)}: ${issue.what}`, issue.severity === 'blocks' && free === 0, about),
  );
}

/** Makes a finding from an issue. A loss without a remedy is accepted by the inventory, or can't be avoided. */
function said(issue: RestoreIssue, text: string, fatal: boolean, about: Subject): Finding {
  if (issue.severity === 'tight') return finding('restore-tight', about, text, issue.fix);
  if (issue.severity === 'loses')
    return {
      ...finding('restore-loses', about, text, issue.fix),
      level: issue.fix === null ? 'note' : 'warn',
    };
  return { ...finding('restore-blocked', about, text, issue.fix), level: fatal ? 'fail' : 'warn' };
}
