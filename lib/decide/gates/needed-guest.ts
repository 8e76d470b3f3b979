/** Forbids the stop of a guest without which ProxWarden could not start it again (invariant 11). Pure. */

import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { detailOfCopy } from '../../model/cluster/guest-lookup.ts';
import { isNodeOnline } from '../../model/cluster/node-online.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Copy, Gate } from '../../model/decision.ts';
import { guestStep, onNode, toRun } from '../../model/steps/steps.ts';
import { advice, joinAdvice, type Advice } from '../../util/advice.ts';
import type { GuestCase } from '../decision-input.ts';
import { fail, withCause } from '../gate.ts';
import { ifRebootTimesOut } from '../in-place/in-place.ts';

/** Why this host needs a running copy; null: no need is known. Only a MAC address counts as evidence. */
export function whyHostNeeds(observation: Observation, copy: Copy): string | null {
  const { host, clusters } = observation;
  const [view, detail] = [clusters[copy.cluster], detailOfCopy(observation, copy)];
  if (host === undefined || view === undefined || detail?.status !== 'running') return null;
  if (!isNodeOnline(view, copy.node)) return null;
  if (detail.macs.some((mac) => host.macs.includes(mac))) return 'ProxWarden runs in it';
  const isGateway = detail.macs.some((mac) => mac === host.gateways[copy.cluster]);
  return isGateway ? 'ProxWarden reaches the nodes only through it' : null;
}

/** Its advice is what Proxmox VE can do without this host. */
export function neededGuestGate({
  guest,
  copies: { current },
  observation,
  request,
}: GuestCase): Gate | null {
  const why = current && whyHostNeeds(observation, current);
  if (current === null || why === null) return null;
  const target = [...(request?.to === undefined ? [] : [request.to]), ...guest.nodes].find(
    ({ cluster, node }) => cluster === current.cluster && node !== current.node,
  );
  const how = current.type === 'qemu' ? '--online --with-local-disks' : '--restart';
  const run = (verb: 'reboot' | 'migrate', options?: string): Advice =>
    toRun(onNode(current.node, guestStep(current, verb, options)));
  const steps = [
    ...(request?.mode === 'planned'
      ? []
      : [advice`to restart it, ${run('reboot')}${ifRebootTimesOut([current])}`]),
    target === undefined
      ? 'to move it, run ProxWarden on a host that does not need it'
      : advice`to move it, ${run('migrate', `${target.node} ${how}`)}`,
  ];
  const gate = fail(
    'source',
    `${guestLabel(current)} is not stopped because ${why}, and could not start it again`,
    joinAdvice(steps, '; '),
  );
  return withCause(gate, { kind: 'needed-guest' });
}
