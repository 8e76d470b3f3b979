/** Turns a failover whose gates have all passed into the action that is journaled, and describes it. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { nodeKey, parseNodeKey } from '../../model/cluster/node-key.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { FailoverAction } from '../../model/decision.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { listed } from '../../util/text.ts';
import { createdAtByHostClock } from '../backups/clocks.ts';
import { hookText } from '../backups/hooks.ts';
import { transferDestination } from '../backups/keepers.ts';
import { targetLabel } from '../copies/clusters-and-vmids.ts';
import { copyName } from '../copies/names.ts';
import type { GuestCase } from '../decision-input.ts';
import { unusedCopies } from '../leftovers/unused-copies.ts';
import { isPortable, restoresAsRoot } from '../placement/host-settings.ts';
import { lossLabels } from '../placement/left-out.ts';
import type { PlacementInput } from '../placement/placement-input.ts';
import { fitOn } from '../placement/placement.ts';
import { knownRawLines, rootDigests, savedRootSettings } from '../placement/root-settings.ts';
import type { Candidate } from './candidates.ts';
import type { Destination, Move } from './destination.ts';
import { sourceStoppedBy } from './source-gate.ts';

interface Choices extends Pick<FailoverAction, 'target' | 'vmid'> {
  readonly candidate: Candidate;
  readonly safeguards: Pick<FailoverAction, 'fence' | 'retire'>;
  readonly destination: Destination;
}

export function actionOf(
  input: GuestCase,
  { view, current, sourceAlive, data, backup, config }: Move,
  { candidate, safeguards, destination, target, vmid }: Choices,
): FailoverAction {
  const { guest, request } = input;
  const { search, alternatives, epoch } = destination;
  const stopped = sourceAlive ? sourceStoppedBy(input, view, current) : undefined;
  // Only the first target receives such a backup.
  const isCopied = transferDestination(guest, view, data.storage ?? '', target.node) !== undefined;
  return {
    container: guest.name,
    mode: request?.mode ?? 'automatic',
    from: current,
    target,
    alternatives: isCopied ? [] : [...alternatives],
    ...(config?.startup === undefined ? {} : { startup: config.startup }),
    ...(search.former === undefined ? {} : { former: search.former }),
    ...settingsOfAction(search, target),
    ...droppedRawLines(input, { current, config }),
    vmid,
    epoch,
    volid: backup?.volid ?? null,
    backupAt: backup === null ? null : createdAtByHostClock(backup),
    sourceAlive,
    fence: safeguards.fence,
    ...(view.leftAlone === undefined ? {} : { lowerVotes: view.leftAlone }),
    retire: safeguards.retire,
    ...(stopped === undefined ? {} : { stopped }),
    ...(request?.ownVmid === undefined ? {} : { ownVmid: request.ownVmid }),
    ...candidate.stored,
    ...(data.newerBackup === undefined ? {} : { newerBackup: data.newerBackup }),
  };
}

export function describeAction(
  { fence, target, vmid, stopped }: FailoverAction,
  { view, current, backup, data }: Move,
  candidate: Candidate,
  homeCluster: string,
): string {
  const steps = [
    ...fencingSteps(fence, view, homeCluster),
    ...candidate.describe({
      original: copyName(current, homeCluster),
      to: targetLabel(target, homeCluster),
      copy: guestLabel({ vmid, type: current.type }),
      backup,
      isStopped: stopped !== undefined,
    }),
  ];
  const script = view.nodes.find(({ name }) => name === current.node)?.version?.backupHook;
  const hook = script === undefined || data.choice !== null ? [] : [hookText(current.node, script)];
  return [steps.join(', then '), ...(data.unseen == null ? [] : [data.unseen]), ...hook].join('; ');
}

/** Names the copies that the move deletes first (act/failover/unused-copies.ts). */
export function deletionSteps(input: GuestCase, action: FailoverAction): string[] {
  if (!action.sourceAlive || action.volid !== null) return [];
  const places = new Set([action.target, ...action.alternatives].map(nodeKey));
  return unusedCopies(input)
    .filter((copy) => places.has(nodeKey(copy)))
    .map((copy) => `delete ${copyName(copy, input.guest.cluster)}, which never ran`);
}

function settingsOfAction(
  search: PlacementInput,
  target: Target,
): Pick<FailoverAction, 'hostSettings' | 'lacks' | 'rootSettings'> {
  const { config, settings = [] } = search;
  const rootSettings = config === null ? [] : rootDigests(config);
  const lacks = lossLabels(fitOn(target, search).flatMap(({ setting, isKept }) => (isKept ? [] : [setting])));
  return {
    ...(settings.length === 0 ? {} : { hostSettings: [...settings] }),
    ...(lacks.length === 0 ? {} : { lacks }),
    ...(rootSettings.length === 0 ? {} : { rootSettings }),
  };
}

/** Only root's restore keeps raw lines. */
function droppedRawLines(
  { guest, observation, record }: GuestCase,
  { current, config }: Pick<Move, 'current' | 'config'>,
): Pick<FailoverAction, 'dropped'> {
  if (config === null || restoresAsRoot(guest.failover, config)) return {};
  const trust = savedRootSettings(record, detailOfCopy(observation, current)?.config);
  const dropped = knownRawLines(config, trust).filter(isPortable);
  return dropped.length === 0 ? {} : { dropped };
}

function fencingSteps(fence: readonly string[], { leftAlone }: ClusterView, home: string): string[] {
  const nodes = fence.map((place) => targetLabel(parseNodeKey(place), home));
  return [
    ...(nodes.length === 0 ? [] : [`fence ${listed(nodes, Infinity)}`]),
    ...(leftAlone === undefined ? [] : [`lower the expected votes on ${leftAlone.node}`]),
  ];
}
