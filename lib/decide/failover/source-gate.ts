/** The first gate of a failover: the state of the source. Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOf } from '../../model/cluster/guest-lookup.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { FailoverAction, Gate, Copy } from '../../model/decision.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { advice } from '../../util/advice.ts';
import { isConfigGone } from '../copies/outdated-view.ts';
import type { GuestCase } from '../decision-input.ts';
import { fail, pass } from '../gate.ts';
import { neededGuestGate } from '../gates/needed-guest.ts';
import { whyStopIsUnknown } from '../gates/unread-tasks.ts';
import { isGuestStoppedManually, manualStopReason } from '../health/manual-stop.ts';
import { hungNodeAdvice } from '../nodes/prove-off.ts';
import { checkApiAdvice } from '../proof/proof.ts';
import { ifFailed } from '../remedies/failed-node.ts';

/**
 * Classifies the source as online (stop it and back it up), failed (prove it off and use an existing backup), or in
 * between (do nothing).
 */
export function sourceGate(
  input: GuestCase,
  view: ClusterView,
  current: Copy,
): { readonly gate: Gate; readonly alive: boolean } {
  if (isConfigGone(view, current))
    return {
      alive: false,
      gate: pass(
        'source',
        `${guestLabel(current)} on ${current.node} has no config, so it cannot be backed up`,
      ),
    };
  const alive = isNodeOnline(view, current.node);
  return {
    alive,
    gate: alive ? onlineSourceGate(input, view, current) : unreachableSourceGate(input, view, current),
  };
}

function onlineSourceGate(input: GuestCase, view: ClusterView, current: Copy): Gate {
  const { guest, request, verdict } = input;
  const { name } = guest;
  const where = `${guestLabel(current)} on ${current.node}`;
  const unread = whyStopCannotBeProven(view, current) ?? whyStopIsUnknown(view, current);
  if (unread !== null) return fail('source', unread, checkApiAdvice(current.node));
  const needed = neededGuestGate(input);
  if (needed !== null) return needed;
  if (sourceStoppedBy(input, view, current) !== undefined)
    return pass('source', `${where} is stopped; it will be backed up, and its copy kept stopped`);
  if (request?.mode === 'by-hand' && verdict.kind === 'healthy')
    return fail(
      'source',
      `${where} is healthy (${verdict.reason})`,
      advice`move it with ${proxwarden('failover', name, { planned: true })}`,
    );
  if (request === undefined && guest.backup.beforeFailover === 'never')
    return fail(
      'source',
      `${where} is on an online node, but backup.beforeFailover: never forbids a fresh backup, and only an operator can choose an older one`,
      advice`set backup.beforeFailover: when-source-alive, or choose a backup with ${proxwarden('failover', name, { backup: 'VOLID', 'accept-data-loss': 'AGE' })}`,
    );
  return pass(
    'source',
    `${current.node} is online, so ${guestLabel(current)} will be stopped and backed up first`,
  );
}

/** A move needs its source's node to show that no interface of the guest is left. Null: the node can. */
export function whyStopCannotBeProven(view: ClusterView | undefined, copy: Copy): string | null {
  return view?.nodes.find(({ name }) => name === copy.node)?.netstat === null
    ? `the netstat of ${copy.node} cannot be read, so nothing could prove that ${guestLabel(copy)} has stopped`
    : null;
}

/** How the guest was stopped, if a planned move finds it stopped and leaves it so. Undefined: the copy is started. */
export function sourceStoppedBy(
  { guest, request, verdict, observation, state, record }: GuestCase,
  view: ClusterView,
  current: Copy,
): FailoverAction['stopped'] {
  const detail = detailOf(view, current);
  if (request?.mode !== 'planned' || detail?.status !== 'stopped') return undefined;
  if (verdict.kind !== 'stopped-by-hand') return 'by-itself';
  // The grace period after a reboot has this health too, whether or not an operator has stopped the guest itself.
  const stop = manualStopReason(observation, current, null, { guest, kept: state, record });
  return isGuestStoppedManually(verdict) || stop !== null ? 'by-hand' : 'by-itself';
}

function unreachableSourceGate(input: GuestCase, view: ClusterView, current: Copy): Gate {
  const { guest, request } = input;
  const { node } = current;
  if (request?.mode === 'planned')
    return fail(
      'source',
      `a planned move requires an online source node, but ${node} does not respond`,
      advice`if ${node} has failed, run ${proxwarden('failover', guest.name)}`,
    );
  if (!view.standalone && view.nodes.find((n) => n.name === node)?.online === true)
    return fail(
      'source',
      `node ${node} is online in the cluster, but its API does not respond`,
      advice`restart pveproxy on ${node}${advice`. If ${node} has failed, ${ifFailed(hungNodeAdvice(input, current))}` ?? ''}`,
    );
  return pass('source', `node ${node} does not respond`);
}
