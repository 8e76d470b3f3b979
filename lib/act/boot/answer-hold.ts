/** Applies the boot rule (decide/boot/boot-rule.ts) after a poll. No pause or maintenance suspends it. */

import {
  decideBoot,
  dueCopies,
  lastOrderToStart,
  type BootCase,
  type DueCopy,
  type HeldGuest,
} from '../../decide/boot/boot-rule.ts';
import { doubtInCluster, doubtInPair } from '../../decide/boot/witness.ts';
import { ownPeer } from '../../decide/mutual/silent-peer.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import { missedFailoversIn } from '../../model/cluster/outdated-view.ts';
import { withOnbootNote } from '../../model/copies/onboot-note.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { ownMember } from '../../model/inventory/mutual.ts';
import type { Situation } from '../../model/situation.ts';
import { messageOf, orUnknown, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { groupBy } from '../../util/lists.ts';
import type { ActContext } from '../operation/context.ts';
import { hostBootTime } from '../two-nodes/marker-rule.ts';
import { loneNodeOf, searchBackups, type BackupSearch, type Minority } from '../two-nodes/newer-copies.ts';
import { awaitsConversion, awaitsWitness, clearBoot, heldMinority } from './held-node.ts';
import { leaveSignOfLife, rewriteNotes } from './marks.ts';

export interface BootResult {
  /** The guests that this node's hold keeps waiting. */
  readonly held: readonly HeldGuest[];
  /** One line for each guest that has got onboot=0. */
  readonly blocked: readonly string[];
}

type Witness = Pick<BootCase, 'doubtAbout' | 'isAnswered'>;

/** Searches the backups before a poll, if this node's hold asks, or it is a node of two that is alone. */
export function askWitness(context: ActContext): Promise<BackupSearch | null> {
  const lone = loneNodeOf(context);
  const nodes = heldMinority(context) ?? (lone && { ...lone, absent: [lone.other] });
  return nodes === null ? Promise.resolve(null) : searchBackups(context, nodes);
}

/** `search`: the result of `askWitness`. `isAnswered`: an operator has ruled out the failovers that no witness shows. */
export async function applyBootRule(
  context: ActContext,
  observation: Observation,
  search: BackupSearch | null,
  isAnswered = false,
): Promise<BootResult & { readonly hasAnswered: boolean }> {
  const { inventory, state, runtime } = context;
  await leaveSignOfLife(context, observation);
  const situation = { inventory, observation, state: state.read(), now: runtime.clock.now() };
  const [minority, peer] = [heldMinority(context), ownPeer(inventory)];
  const own = minority ?? (runtime.localNode?.isHolding() === true ? ownMember(inventory) : null);
  const view = observation.clusters[own?.cluster ?? ''];
  // Without a view of its own node, ProxWarden stays silent, and the hold ends after its three minutes.
  if (own === null || view?.via == null || (minority !== null && search === null))
    return { held: [], blocked: await blockOnOutdatedNodes(context, situation), hasAnswered: false };

  const bootedAt = await hostBootTime(runtime);
  // A converted state could win the database, so it needs a witness for the guests that have started too.
  const due = dueCopies(situation, own, minority !== null && awaitsConversion());
  const witness: Witness =
    minority !== null && search !== null
      ? await storageWitness(context, situation, { ...minority, ...search, due, bootedAt }, isAnswered)
      : { isAnswered, doubtAbout: (one) => peer && doubtInPair(situation, { peer, bootedAt }, one) };
  const upMs = situation.now - bootedAt;
  const result = await settle(context, { ...situation, ...witness, upMs }, own, due);
  const others = view.guests.flatMap(({ node, vmid }) =>
    node === own.node && result.held.every((each) => each.vmid !== vmid) ? [vmid] : [],
  );
  if (result.held.length === 0 && minority !== null && (await awaitsWitness(runtime)))
    await clearBoot(runtime);
  runtime.localNode?.answerHold(
    state.local,
    result.held.length === 0
      ? 'all'
      : {
          vmids: await upToOrder(context, own, others, lastOrderToStart(result.held, upMs)),
          at: situation.now,
        },
  );
  return { ...result, hasAnswered: true };
}

async function storageWitness(
  context: ActContext,
  situation: Situation,
  found: Minority & BackupSearch & { readonly due: readonly DueCopy[]; readonly bootedAt: number },
  isConfirmed: boolean,
): Promise<Witness> {
  const { apis, signal, runtime } = context;
  const api = apis.get(found.cluster);
  const qdevice = api && (await orUnknown(api.inspect.qdevice({ signal }), signal));
  // Without a QDevice's vote, an operator has given this node its quorum.
  const hasLoweredVotes = qdevice !== undefined && qdevice?.state !== 'Connected';
  const isAnswered = isConfirmed || hasLoweredVotes || !(await awaitsWitness(runtime));
  const refusing: string[] = [];
  const own = found.backups.filter(
    ({ vmid, unfinished }) => unfinished === null && found.due.some(({ copy }) => copy.vmid === vmid),
  );
  for (const [storage, [newest]] of isAnswered ? [] : groupBy(own, (backup) => backup.storage))
    if (newest !== undefined && (await rewriteNotes(context, found, newest.volid, (notes) => notes)) !== null)
      refusing.push(storage);
  return { isAnswered, doubtAbout: (one) => doubtInCluster(situation, { ...found, refusing }, one) };
}

/** A host that knows of a missed failover blocks the originals, while the hold of their node waits in vain. */
async function blockOnOutdatedNodes(context: ActContext, situation: Situation): Promise<string[]> {
  const blocked: string[] = [];
  for (const view of Object.values(situation.observation.clusters))
    for (const { name: node } of missedFailoversIn(view).length === 0
      ? []
      : view.nodes.filter((n) => n.online)) {
      const place = { cluster: view.cluster, node };
      const boot = { ...situation, upMs: 0, isAnswered: false, doubtAbout: () => null };
      blocked.push(...(await settle(context, boot, place, dueCopies(situation, place))).blocked);
    }
  return blocked;
}

/** Decides on each due copy of the node, and blocks the replaced ones. One that cannot be blocked keeps waiting. */
async function settle(
  context: ActContext,
  boot: Omit<BootCase, 'gateways'>,
  { cluster, node }: Target,
  due: readonly DueCopy[],
): Promise<BootResult> {
  const { apis, reporter, signal } = context;
  const api = apis.get(cluster);
  const [held, blocked]: [HeldGuest[], string[]] = [[], []];
  if (api === undefined || due.length === 0) return { held, blocked };
  const { gateways = [] } = (await orUnknown(api.survey.nodeNetwork(node, { signal }), signal)) ?? {};
  for (const one of due) {
    const { guest, copy } = one;
    const verdict = decideBoot({ ...boot, gateways }, one);
    const entry = {
      name: guest.name,
      vmid: copy.vmid,
      startup: detailOfCopy(boot.observation, copy)?.config.startup,
    };
    if (verdict.kind === 'wait') held.push({ ...entry, why: verdict.why, asksOwner: verdict.asksOwner });
    if (verdict.kind !== 'block') continue;
    try {
      const { description, onboot } = await api.guestDetail(node, copy.vmid, { signal, statusMs: 0 });
      if (!onboot) continue;
      // With the note, onboot returns if this copy becomes the current one again.
      const noted = withOnbootNote(description, { was: true, by: ['boot-hold'] });
      await api.setConfig(node, copy.vmid, { onboot: false, description: noted }, { signal });
      const text = `${guestLabel(copy)} on ${node} now has onboot=0, because ${verdict.why}`;
      reporter.report({ kind: 'note', level: 'warn', container: guest.name, text });
      blocked.push(`${guest.name}: ${text}`);
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      held.push({ ...entry, why: `${verdict.why}, and ${messageOf(error)}`, asksOwner: true });
    }
  }
  return { held, blocked };
}

/** Those of the node's guests whose `startup` order is at most `last`. One that cannot be read is not kept waiting. */
async function upToOrder(
  { apis, signal }: ActContext,
  { cluster, node }: Target,
  vmids: readonly number[],
  last: number,
): Promise<readonly number[]> {
  const api = apis.get(cluster);
  if (api === undefined || last === Infinity) return vmids;
  const early: number[] = [];
  for (const vmid of vmids) {
    const detail = await orUnknown(api.guestDetail(node, vmid, { signal, statusMs: 0 }), signal);
    if (detail === undefined || (detail.config.startup?.order ?? Infinity) <= last) early.push(vmid);
  }
  return early;
}
