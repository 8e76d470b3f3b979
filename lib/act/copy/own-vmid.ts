/**
 * Gives a container that comes home its own vmid again. Then everything that names CT 101, and not the container, fits again:
 * permissions, pool, firewall, backup and replication jobs (PROXMOX.md, “A restore over a container”). The retired copy with
 * that vmid is replaced only if it holds nothing of its own.
 */
import { ctOrVm } from '../../model/guest-kind.ts';
import { knownMacs } from '../../decide/backups/identity.ts';
import { samePlace } from '../../decide/copies/clusters-and-vmids.ts';
import { homeOf } from '../../decide/copies/home.ts';
import { incarnationsOf } from '../../decide/copies/incarnations.ts';
import { copyName } from '../../decide/copies/names.ts';
import { pass } from '../../decide/gate.ts';
import { haEntryOf, whyItStays, type LeftoverInput } from '../../decide/leftovers/cleanup.ts';
import { BlockedError } from '../../errors.ts';
import type { Container, Target } from '../../model/inventory.ts';
import { guestsAt } from '../../model/lookup.ts';
import type { Observation } from '../../model/observation.ts';
import type { Gate, Incarnation, OwnVmid } from '../../model/decision.ts';
import { observeClosely } from '../operation/observe-closely.ts';
import type { ActContext } from '../operation/context.ts';
import type { OperationContext } from '../operation/steps.ts';
import { whyCopyStays } from './why-kept.ts';

/** Whether a move to `to` leads to the container's own vmid, with a gate that gives the reason. Null: nobody would expect that. */
export async function ownVmidAt(
  context: ActContext,
  container: Container,
  to: Target,
  observation: Observation,
): Promise<{ readonly own: OwnVmid | null; readonly gate: Gate } | null> {
  const { name, cluster, vmid, failover } = container;
  const incarnations = incarnationsOf(container, observation, context.state.read().containers[name]);
  const home = homeOf(container, incarnations, observation);
  const view = observation.clusters[cluster];
  const comesHome = home !== null && home.cluster === to.cluster && home.node === to.node;
  if (!comesHome || failover.identity === 'same-vmid' || view === undefined || view.via === null) return null;
  if (incarnations.current?.cluster === cluster && incarnations.current.vmid === vmid) return null;
  const what = ctOrVm({ vmid, type: incarnations.current?.type });
  const cannot = (why: string, flip: string | null = null): { own: null; gate: Gate } => ({
    own: null,
    gate: { gate: 'vmid', ok: true, evidence: `a new one, not ${what}: ${why}`, flip },
  });
  const entry = haEntryOf(view, vmid, 'ignored');
  if (entry !== null) return cannot(entry);
  const [guest] = guestsAt(view, vmid);
  if (guest === undefined) return { own: { over: null }, gate: pass('vmid', `${what} again, which is free`) };
  const over = incarnations.superseded.find((i) => samePlace(i, { ...guest, cluster }));
  if (over === undefined) return cannot(`${what} on ${guest.node} is no older copy of ${name}`);
  const why =
    over.node === to.node
      ? await whyNotReplaced(context, container, { incarnations, observation }, over)
      : 'that is not its home';
  return why === null
    ? {
        own: { over },
        gate: pass(
          'vmid',
          `${what} again: the older one holds nothing of its own and is replaced; its permissions, pool and jobs stay`,
        ),
      }
    : cannot(
        `${copyName(over, cluster)} is kept: ${why}`,
        `\`proxwarden cleanup ${name}\` deletes that one, seven days after the failover`,
      );
}

/**
 * Decides right before the restore, by fresh reads, whether a retired copy is replaced. False: none of our copies has that
 * vmid, so Proxmox VE refuses the restore if anybody else has it. Throws BlockedError when the copy may hold something of its
 * own by now.
 */
export async function replacesOld(context: OperationContext, { over }: OwnVmid): Promise<boolean> {
  const { op, container, state } = context;
  const observation = await observeClosely(context, container, { backups: false, services: false });
  const incarnations = incarnationsOf(container, observation, state.read().containers[container.name]);
  const old = incarnations.superseded.find((i) =>
    // An earlier try of this very operation has left a placeholder (placeholder.ts).
    i.operation === op.id && i.phase === 'restored'
      ? i.vmid === container.vmid
      : over !== null && samePlace(i, over) && i.epoch === over.epoch,
  );
  if (old === undefined) return false;
  const why = await whyNotReplaced(context, container, { incarnations, observation }, old);
  if (why !== null) throw new BlockedError(`${container.name}: ${copyName(old)} is not replaced: ${why}`);
  return true;
}

async function whyNotReplaced(
  context: ActContext,
  container: Container,
  { incarnations, observation }: Pick<LeftoverInput, 'incarnations' | 'observation'>,
  old: Incarnation,
): Promise<string | null> {
  const { inventory, runtime } = context;
  const state = context.state.read();
  const { current } = incarnations;
  if (current === null) return 'no current copy is seen';
  const macs = knownMacs(container, current, observation, state.containers[container.name]);
  const now = runtime.clock.now();
  const look = { container, incarnations, observation, inventory, state, macs, now };
  return whyItStays(look, old) ?? (await whyCopyStays(context, look, old));
}
