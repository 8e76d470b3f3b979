/** Finds where a container belongs, and whether it should go back there now. Pure. */
import type { Container, Target } from '../../model/inventory.ts';
import { claimsOf } from './trusted-lines.ts';
import { fail, pass } from '../gate.ts';
import type { Incarnations } from './incarnations.ts';
import { incarnationKey, parseIncarnationKey } from './names.ts';
import type { Observation } from '../../model/observation.ts';
import type { Gate, Verdict } from '../../model/decision.ts';

/**
 * The container's home: the node that the inventory calls so, else that of its original, or of the copy that came
 * home in its place. Found in the observation, or in a copy's line (`cleanup` writes it there before it deletes the
 * others). Null: nothing says so.
 */
export function homeOf(
  container: Container,
  { current, superseded }: Incarnations,
  observation: Observation,
): Target | null {
  if (container.home !== null) return { cluster: container.cluster, node: container.home };
  const lines = claimsOf(container, observation, undefined).believed.map(({ line }) => line);
  const known = [
    ...(current === null ? [] : [current]),
    ...superseded,
    ...lines.flatMap(({ cluster, supersedes }) => {
      const before = parseIncarnationKey(supersedes);
      return before === null ? [] : [{ ...before, cluster: before.cluster ?? cluster }];
    }),
  ].filter((i) => i.cluster === container.cluster);
  // With `same-vmid` every copy has the original's vmid. Otherwise the guest that has it is at home, also after a migration.
  const there =
    (container.failover.identity === 'same-vmid'
      ? undefined
      : known.find((i) => i.vmid === container.vmid)) ?? known.find((i) => i.epoch === 0);
  if (there !== undefined) return { cluster: there.cluster, node: there.node };
  const noted = lines.find((line) => line.home !== undefined)?.home;
  return noted === undefined ? null : { cluster: container.cluster, node: noted };
}

/**
 * The gate of a way home, which is never urgent. A container that does not answer stays: it would not answer at home
 * either, and be down meanwhile.
 */
export function wantedGate({ name }: Container, { kind, reason }: Verdict, home: Target): Gate {
  return kind === 'healthy' || kind === 'stopped-by-hand'
    ? pass(
        'home',
        `it belongs on ${home.node}, and ${kind === 'healthy' ? 'answers' : 'is to stay stopped'}: ${reason}`,
      )
    : fail(
        'home',
        `${name} is ${kind} (${reason}): only what answers goes home`,
        `mend it first, or move it all the same: \`proxwarden failover ${name} --planned --to ${home.node}\``,
      );
}

export interface Moved {
  readonly container: string;
  /** The copy that runs: `pve2/1000101@1`. */
  readonly current: string;
  readonly at: Target;
  /** Null: nothing says where the container belongs. */
  readonly home: Target | null;
}

/** Containers that live on another node than their home. */
export function movedFromHome(
  found: readonly { readonly container: Container; readonly incarnations: Incarnations }[],
  observation: Observation,
): Moved[] {
  return found.flatMap(({ container, incarnations }) => {
    const { current } = incarnations;
    if (current === null) return [];
    const home = homeOf(container, incarnations, observation);
    if (home?.cluster === current.cluster && home.node === current.node) return [];
    const at = { cluster: current.cluster, node: current.node };
    return [{ container: container.name, current: incarnationKey(current, container.cluster), at, home }];
  });
}
