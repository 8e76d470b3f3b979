/** Collects what the boot rule needs to know: what the witness shows, and what asking and alerting depend on. */

import type { BootCase, DueCopy } from '../../decide/boot/boot-rule.ts';
import {
  doubtBeganAt,
  doubtInCluster,
  doubtInPair,
  hasOperatorLoweredVotes,
} from '../../decide/boot/witness.ts';
import { hasResponded } from '../../decide/proof/failed-reads.ts';
import { ANSWER_SECONDS } from '../../model/cluster/boot-hold.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Situation } from '../../model/situation.ts';
import { readNeededAddresses } from '../../observe/nodes/needed-addresses.ts';
import { groupBy } from '../../util/lists.ts';
import type { ActContext } from '../operation/context.ts';
import { loneNodeOf, searchBackups, type BackupSearch } from '../two-nodes/newer-copies.ts';
import { awaitsWitness, bootedNodeOf, type BootedNode } from './held-node.ts';
import { rewriteNotes } from './marks.ts';

/** Where a storage can only veto a start, no guest waits longer for it. */
const VETO_MS = 10_000;

export type Witness = Omit<BootCase, keyof Situation | 'gateways'>;

/** Searches the backups before a poll, if the boot rule applies to this node, or it is a node of two that is alone. */
export async function askWitness(context: ActContext): Promise<BackupSearch | null> {
  const [own, lone] = [await bootedNodeOf(context), loneNodeOf(context)];
  if (own === null)
    return lone && searchBackups(context, { ...lone, absent: [{ ...lone, node: lone.other }] });
  if (own.kind === 'minority') return searchBackups(context, own);
  const { lastRunAt, fenceConfirmed } = context.state.read();
  // The other node of a pair knows better than a storage, so an early first poll asks it alone.
  const asksPeer =
    own.kind === 'pair' &&
    (lastRunAt ?? 0) < own.bootedAt &&
    context.runtime.clock.now() - own.bootedAt < ANSWER_SECONDS * 1000 &&
    !own.absent.some((peer) => Object.hasOwn(fenceConfirmed, nodeKey(peer)));
  return asksPeer ? null : searchBackups(context, own, VETO_MS);
}

interface Question {
  readonly own: BootedNode;
  readonly search: BackupSearch | null;
  readonly due: readonly DueCopy[];
  /** An operator has ruled out the failovers that no witness shows. */
  readonly isConfirmed: boolean;
}

export async function witnessOf(
  context: ActContext,
  situation: Situation,
  question: Question,
): Promise<Witness> {
  const { own, search, due, isConfirmed } = question;
  const { kind, cluster, absent, bootedAt } = own;
  const { observation, state, now } = situation;
  const doubtSince = Math.min(doubtBeganAt(state, bootedAt), now);
  const doubtMs = now - doubtSince;
  const [peer] = absent;
  const doubt: Pick<Witness, 'doubtAbout' | 'isAnswered'> =
    kind === 'minority' && search !== null
      ? await storageDoubt(context, situation, { ...question, search })
      : {
          isAnswered: isConfirmed,
          doubtAbout: (one) =>
            kind === 'pair' && peer !== undefined ? doubtInPair(situation, { peer, bootedAt }, one) : null,
        };
  const isInDoubt = !doubt.isAnswered && due.some((one) => doubt.doubtAbout(one) !== null);
  // Until then, no alert is sent, and nothing starts in doubt.
  if (!isInDoubt || now - bootedAt < ANSWER_SECONDS * 1000) return { ...doubt, doubtMs };

  const unheardSince = context.notifier?.unheardSince() ?? null;
  const needed = await readNeededAddresses(context, {
    cluster,
    storages: kind === 'minority' ? (search?.unlisted ?? []) : [],
    isUnheard: unheardSince !== null,
  });
  // A node that responds may be running the copies, and a pair cannot tell a failed node from its own lost network.
  const mayStartUnheard =
    unheardSince !== null && kind === 'minority' && !absent.some((other) => hasResponded(observation, other));
  const unheardMs = mayStartUnheard ? now - Math.max(unheardSince, doubtSince) : undefined;
  return { ...doubt, doubtMs, needed, unheardMs, isUnsearched: search === null };
}

/** Rewrites the notes of one backup on each storage, since a storage that takes no mark is no witness. */
async function storageDoubt(
  context: ActContext,
  situation: Situation,
  { own, search, due, isConfirmed }: Question & { readonly search: BackupSearch },
): Promise<Pick<Witness, 'doubtAbout' | 'isAnswered'>> {
  const { runtime } = context;
  const isAnswered =
    isConfirmed ||
    !(await awaitsWitness(runtime)) ||
    hasOperatorLoweredVotes(situation.state, runtime.localNode?.votes() ?? null, own.bootedAt);
  const refusing: string[] = [];
  const ofDue = search.backups.filter(
    ({ vmid, unfinished }) => unfinished === null && due.some(({ copy }) => copy.vmid === vmid),
  );
  for (const [storage, [newest]] of isAnswered ? [] : groupBy(ofDue, (backup) => backup.storage))
    if (newest !== undefined && (await rewriteNotes(context, own, newest.volid, (notes) => notes)) !== null)
      refusing.push(storage);
  const shown = { ...search, refusing, absent: own.absent.map(({ node }) => node), bootedAt: own.bootedAt };
  return { isAnswered, doubtAbout: (one) => doubtInCluster(situation, shown, one) };
}
