/** The gates for every automatic action on a container, beyond those of the action itself. Pure. */
import { ctOrVm } from '../model/guest-kind.ts';
import type { Container } from '../model/inventory.ts';
import { formatDuration } from '../units.ts';
import { otherAnswer } from './health/answers.ts';
import { graceLeftMs, hasJustStarted } from './health/grace.ts';
import { startLeftMs, usualStartMs } from './health/starts.ts';
import { offRead } from './proof/evidence.ts';
import { inventoryGate, maintenanceGate, pauseGate, type BrakeInput } from './brakes.ts';
import { automaticGates, safetyGates } from './gates.ts';
import { fail, notYet, pass } from './gate.ts';
import type { Gate } from '../model/decision.ts';
import { troubleElsewhere } from './elsewhere.ts';
import { awayGate, needsGate } from './needs.ts';
import { unseenGate } from './proof/hidden-clusters.ts';
import { knownOffline } from './health/verdict.ts';
import type { Case } from './case.ts';

/** People's brakes on this container, and that of a broken inventory. */
export function brakesOf(one: Case): {
  pause: Gate | null;
  maintenance: Gate | null;
  inventory: Gate | null;
} {
  if (one.brakesOff === true) return { pause: null, maintenance: null, inventory: null };
  const { container, incarnations, inventory } = one;
  const at: BrakeInput = { ...one, container: container.name, current: incarnations.current };
  return {
    pause: pauseGate(at),
    maintenance: maintenanceGate(at),
    inventory: inventoryGate(inventory, container.name),
  };
}

/**
 * The gate for `mode`. With `observe` ProxWarden never acts, not even when a person asks: such an entry need not say
 * where to restore.
 */
export function modeGate({ name, mode }: Container): Gate {
  return mode === 'protect'
    ? pass('mode', 'the inventory says protect')
    : fail('mode', `the inventory says mode: ${mode}, which never acts`, `set mode: protect for ${name}`);
}

/** All gates for actions that nobody has asked for. */
export function unaskedGates(one: Case): Gate[] {
  const { pause, maintenance, inventory } = brakesOf(one);
  return [
    ...[pause, maintenance, inventory, needsGate(one), awayGate(one)].filter((gate) => gate !== null),
    ...automaticGates(one),
    ...safetyGates(one),
    ...hiddenGates(one),
  ];
}

/**
 * The gate for a container that has failed often enough but may still come back by itself. Null: the time is over. A
 * node that is read back as off does not come back.
 */
export function graceGate({ container, incarnations, record, observation, now }: Case): Gate | null {
  const { current } = incarnations;
  const what = current === null ? 'it' : ctOrVm(current);
  const flip = `wait, or run \`proxwarden failover ${container.name}\``;
  if (hasJustStarted(observation, current)) return notYet('grace', `${what} has just been started`, flip);
  const startMs = record.streak?.kind === 'failing' ? startLeftMs(container, record, now) : 0;
  if (startMs > 0)
    return notYet(
      'grace',
      `${what} has been started, and its service gets another ${formatDuration(Math.ceil(startMs / 1000) * 1000)} to answer (${usualStartMs(record) === null ? 'rebootGrace' : 'as earlier starts took'})`,
      flip,
    );
  const leftMs = graceLeftMs(container, record.streak, now);
  if (leftMs === 0) return null;
  const isSilent = record.streak?.kind === 'silent';
  const view = current === null ? undefined : observation.clusters[current.cluster];
  if (isSilent && view !== undefined && offRead(view, current?.node ?? '', now) !== null) return null;
  const [who, key] = isSilent ? [current?.node ?? 'its node', 'nodeGrace'] : ['it', 'serviceGrace'];
  const left = formatDuration(Math.ceil(leftMs / 1000) * 1000);
  return notYet('grace', `${who} gets another ${left} to come back by itself (${key})`, flip);
}

/** The gate for clusters that can't be seen and may hold a later copy. Then a start in place would make a second one, too. */
export function hiddenGates(one: Case): Gate[] {
  const gate = unseenGate({ ...one, cached: one.record, current: one.incarnations.current });
  return gate === null ? [] : [gate];
}

/**
 * The gate for a running container that answers on a living node (rule 11): it is not moved for something that
 * another node would not fix.
 */
export function answersGate(one: Case): Gate | null {
  const { container, observation } = one;
  const { current } = one.incarnations;
  if (current === null || knownOffline(observation, current.cluster, current.node)) return null;
  const { name } = container;
  const probes = observation.probes[name] ?? [];
  const other = otherAnswer(probes);
  if (other !== null)
    return fail(
      'answers',
      `${name} answers, but not as its check wants (${other.probe}: ${other.reason}), and it would answer the same on another node`,
      `correct the check or the service, or move it all the same: \`proxwarden failover ${name}\``,
    );
  const elsewhere = troubleElsewhere(container, probes, one);
  return elsewhere === null
    ? null
    : fail(
        'answers',
        `${name} itself answers, and what fails is a check of something else (${elsewhere.probe}: ${elsewhere.reason}), which would fail on another node, too`,
        `see to that, or move it all the same: \`proxwarden failover ${name}\``,
      );
}
