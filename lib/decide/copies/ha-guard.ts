/**
 * The HA guard: an inert HA entry that prevents a failed node's guest from starting when the node recovers
 * (docs/dev/proxmox.md, “Autostart block”). This module names the guard, selects its form for the Proxmox VE version,
 * and checks whether it exists and is effective. Pure.
 */

import { haSid, isHaSidOf } from '../../model/cluster/guest-kind.ts';
import type { HaEntry, HaGroup, HaRule } from '../../model/cluster/ha.ts';
import { isEndpointOfNode } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { Copy } from '../../model/decision.ts';
import { shellStep, toRun } from '../../model/steps/steps.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { apiUrlAt } from '../../util/url.ts';

/** Name of the restricted HA group that contains only the failed node (8.x). */
export function guardGroup(node: string): string {
  return `pw-guard-${node}`;
}

/** Name of the strict node-affinity rule of one guarded guest (9.x). */
export function guardRule({ node, vmid }: Pick<Copy, 'node' | 'vmid' | 'type'>): string {
  return `pw-guard-${node}-${vmid}`;
}

/** Name of the group or rule that binds a guarded guest to its node. */
export function guardName(version: string, original: Pick<Copy, 'node' | 'vmid' | 'type'>): string {
  return supportsHaRules(version) ? guardRule(original) : guardGroup(original.node);
}

/** The prefix of the comments on our HA entries. */
const COMMENT_PREFIX = 'ProxWarden guard';

export function guardComment(operation: string): string {
  return `${COMMENT_PREFIX}, ${operation}: keeps the original down while its copy is in use`;
}

/**
 * Whether an entry's comment marks it as ours. On 9.x nothing else identifies an entry that is partly created, or that
 * belonged to a group before an upgrade.
 */
export function hasGuardComment({ comment }: Pick<HaEntry, 'comment'>): boolean {
  return comment.startsWith(COMMENT_PREFIX);
}

/** Whether this entry tells the HA manager to keep its guest running. */
export function isHaStartRequested(entry: Pick<HaEntry, 'state'> | null | undefined): boolean {
  return entry?.state === 'started' || entry?.state === 'enabled';
}

/** Major versions that work like 8.4 and 9.1, which have been measured. */
const TESTED_MAJOR_VERSIONS = [8, 9];

export function isGuardTestedOn(version: string | null): boolean {
  return version !== null && TESTED_MAJOR_VERSIONS.includes(Number.parseInt(version, 10));
}

/** Rules exist from 9.0 on; groups remain only until they are migrated. */
export function supportsHaRules(version: string): boolean {
  return Number.parseInt(version, 10) >= 9;
}

/** Whether all nodes enforce the guard's binding: groups on 8.x, rules on 9.x. A mixed-version cluster does not. */
export function isGuardEnforced(view: Pick<ClusterView, 'version' | 'nodes'>): boolean {
  const versions = versionsOf(view);
  return (
    versions.length > 0 &&
    versions.every(isGuardTestedOn) &&
    new Set(versions.map((version) => supportsHaRules(version))).size === 1
  );
}

function versionsOf({ version, nodes }: Pick<ClusterView, 'version' | 'nodes'>): string[] {
  const all = [version, ...nodes.map((node) => node.version?.text)];
  return [...new Set(all.filter((value) => value !== null && value !== undefined))].toSorted();
}

/** The parts of one of our guards, which may be partly created or partly removed. */
export interface GuardParts {
  readonly entry: HaEntry | null;
  readonly rule: HaRule | null;
  /** The node's group, if no other guest needs it. */
  readonly group: HaGroup | null;
}

/** Finds the parts of our guard, ignoring entries that others created; null: there are none. */
export function findGuard(
  { ha, haRules, haGroups }: Pick<ClusterView, 'ha' | 'haRules' | 'haGroups'>,
  original: Pick<Copy, 'node' | 'vmid' | 'type'>,
): GuardParts | null {
  const name = guardGroup(original.node);
  const rule =
    haRules.find((haRule) => haRule.rule === guardRule(original)) ??
    haRules.find(
      (haRule) =>
        haRule.rule === migratedRule(name) && haRule.resources.some((sid) => isHaSidOf(sid, original.vmid)),
    ) ??
    null;
  const found = ha.find((resource) => isHaSidOf(resource.sid, original.vmid));
  const ours =
    found !== undefined &&
    (found.group === name || (found.group === null && (rule !== null || hasGuardComment(found))));
  const entry = ours ? found : null;
  const needed = ha.some((resource) => resource.group === name && resource !== entry);
  const group = needed ? undefined : haGroups.find((haGroup) => haGroup.group === name);
  if (entry === null && rule === null && group === undefined) return null;
  return { entry, rule, group: group ?? null };
}

/**
 * The name that the 9.x migration gives to the rule that replaces a group. The rule covers all guests of that group.
 */
function migratedRule(group: string): string {
  return `ha-group-${group}`;
}

/** Whether the rule binds the guest to its node only. Our rules do, as does the rule migrated from our group. */
export function isStrictRule(rule: HaRule, { node, vmid }: Pick<Copy, 'node' | 'vmid' | 'type'>): boolean {
  return (
    rule.type === 'node-affinity' &&
    rule.strict &&
    !rule.disabled &&
    rule.nodes.join() === node &&
    rule.resources.some((sid) => isHaSidOf(sid, vmid))
  );
}

/**
 * Whether the guard exists and is inert: its entry is disabled, and a restricted group or a strict rule binds it to its
 * node only.
 */
export function isGuardInPlace(view: ClusterView, node: string, vmid: number): boolean {
  if (!isGuardEnforced(view) || view.haIgnoresEntries === true) return false;
  const entry = view.ha.find((e) => isHaSidOf(e.sid, vmid));
  if (entry?.state !== 'disabled') return false;
  if (entry.group === null) return view.haRules.some((rule) => isStrictRule(rule, { node, vmid }));
  const group = view.haGroups.find((g) => g.group === entry.group);
  return group !== undefined && group.restricted && group.nodes.length === 1 && group.nodes[0] === node;
}

export interface GuardObstacle {
  readonly why: string;
  /** The step that makes a guard possible; null: there is none. */
  readonly fix: Advice | null;
}

/** Why no guard can keep an original on a failed node stopped; null: an effective guard can be created. */
export function guardObstacle(view: ClusterView, original: Copy): GuardObstacle | null {
  if (view.standalone) return { why: 'a stand-alone node has no HA manager', fix: null };
  if (view.via === null) return { why: `cluster ${view.cluster} is unreachable`, fix: moreEndpoints(view) };
  if (!isGuardEnforced(view)) return untestedVersionObstacle(versionsOf(view));
  if (view.haProblem !== undefined)
    return { why: view.haProblem, fix: 'check that a node responds and that the token has Sys.Audit on /' };
  if (view.haIgnoresEntries === true)
    return {
      why: 'HA is disarmed with resource-mode=ignore, so an autostart block has no effect',
      fix: advice`run ${shellStep('pvesh create /cluster/ha/status/arm-ha', 'none')} on a node to arm HA`,
    };
  const sid = haSid(original);
  const entry = view.ha.find((e) => e.sid === sid);
  if (entry !== undefined && !isIncomplete(entry))
    return {
      why: `the HA entry ${sid} (${entry.state}) was not created by ProxWarden`,
      fix: advice`${toRun(shellStep(`ha-manager remove ${sid}`, 'accept-risk'))} on a node`,
    };
  const fix = 'grant the token Sys.Console on / (propagate=0)';
  if (view.mayGuard === false) return { why: 'the token lacks the privilege to create HA entries', fix };
  if (view.mayGuard === null)
    return {
      why: view.privilegesProblem ?? "the token's privilege to create HA entries could not be checked",
      fix: advice`try again in a minute; if that fails too, check ${shellStep('journalctl -u pveproxy', 'none')} on a node`,
    };
  return null;
}

/** Suggests the cluster's other nodes as additional endpoints; null: every node already is an endpoint. */
function moreEndpoints({ nodes, endpoints }: ClusterView): string | null {
  const others = nodes.filter((node) => !endpoints.some(({ endpoint }) => isEndpointOfNode(node, endpoint)));
  return others.length === 0
    ? null
    : `add to api.endpoints: ${others.map(({ name, ip }) => (ip == null ? name : apiUrlAt(ip))).join(', ')}`;
}

function untestedVersionObstacle(versions: readonly string[]): GuardObstacle {
  const [only, second] = versions;
  const where =
    only === undefined
      ? 'an unknown version of Proxmox VE'
      : second === undefined
        ? `Proxmox VE ${only}`
        : `a cluster that mixes Proxmox VE ${versions.join(' and ')}`;
  return { why: `the autostart block has not been tested on ${where}`, fix: null };
}

/** The entry is ours, but a run was killed while creating the guard, or the rule was removed. */
function isIncomplete(entry: HaEntry): boolean {
  return hasGuardComment(entry) && entry.group === null && ['ignored', 'disabled'].includes(entry.state);
}
