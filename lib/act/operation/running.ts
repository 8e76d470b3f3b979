/** Finds operations under way, here or in other processes, by their journals. */
import { takenByGroup } from '../../decide/target/keep-apart.ts';
import type { PlacementInput } from '../../decide/target/placement.ts';
import { promised } from '../../decide/target/reservations.ts';
import { underWayOf } from '../../decide/target/restore-slots.ts';
import type { UnderWay } from '../../model/under-way.ts';
import type { Container } from '../../model/inventory.ts';
import type { Observation } from '../../model/observation.ts';
import type { Operation } from '../../model/operation.ts';
import type { ActContext } from './context.ts';
import { LockedError, withSubject } from '../../errors.ts';
import { rehearsalsOf } from './journals.ts';

/** Containers with an operation under way, or with a journal that can't be read, and the copies that are being made. */
export function busyContainers(context: Pick<ActContext, 'operations' | 'inventory'>): {
  busy: Map<string, string>;
  underWay: UnderWay[];
  cut: Operation[];
  problems: string[];
} {
  const { operations, problems } = context.operations.recent();
  const running = operations.filter((op) => op.status === 'running');
  const busy = new Map(running.map((op) => [op.container, op.id]));
  for (const problem of problems)
    for (const name of problem.container === null
      ? Object.keys(context.inventory.containers)
      : [problem.container])
      busy.set(name, `in ${problem.path} (which can't be read)`);
  const underWay = running.map(underWayOf).filter((one) => one !== null);
  return { busy, underWay, cut: running, problems: problems.map((p) => p.message) };
}

/** Throws LockedError while an operation of the container is under way. `hint`: the next step for a person. */
export function refuseBusy(
  context: Pick<ActContext, 'operations' | 'inventory'>,
  { name }: Pick<Container, 'name'>,
  hint = `\`proxwarden status ${name}\``,
): void {
  const inHand = busyContainers(context).busy.get(name);
  if (inHand !== undefined)
    throw new LockedError(...withSubject(name, `operation ${inHand} is under way`, { hint }));
}

/** Names the container that is being failed over now, or the node whose death is rehearsed, in a sentence; null: there is none. */
export function failoverUnderWay(context: ActContext): string | null {
  const real = context.operations.running().find(({ kind }) => kind === 'failover');
  if (real !== undefined) return `${real.container} is being failed over (${real.id})`;
  const rehearsal = rehearsalsOf(context)
    .running()
    .find(({ kind, data }) => kind === 'rehearsal' && data.left !== true);
  return rehearsal === undefined
    ? null
    : `the death of ${rehearsal.container} is being rehearsed (${rehearsal.id})`;
}

/** For a placement: the space that others have reserved, the nodes of its `keepApart` groups, and the guest's recorded use. */
export function promisedToOthers(
  context: ActContext,
  { container, observation, but }: { container: Container; observation: Observation; but?: string },
): Pick<PlacementInput, 'reserved' | 'apart' | 'diskUsed'> {
  const { keepApart, containers } = context.inventory;
  const underWay = busyContainers(context).underWay.filter((one) => one.operation !== but);
  const state = context.state.read();
  return {
    reserved: promised(observation, underWay),
    diskUsed: state.containers[container.name]?.identity?.diskUsed,
    apart: takenByGroup({
      container,
      keepApart,
      containers,
      observation,
      state,
      underWay,
      chosen: new Map(),
    }),
  };
}
