/**
 * Keeps an original down whose node is dead, without a guard: a root shell on a living node writes `onboot: 0` into its config,
 * with a note of the old value (PROXMOX.md, “Keep a dead node’s container from starting”). A guard would arm the watchdog of
 * the node that returns, and if the last of two nodes then died, that one would reset itself.
 */
import { configPath, ctOrVm, isAbout } from '../../model/guest-kind.ts';
import { allCopies, incarnationsOf } from '../../decide/copies/incarnations.ts';
import { samePlace } from '../../decide/copies/clusters-and-vmids.ts';
import { apiAnswers } from '../../model/alive.ts';
import { proofOf } from '../../decide/proof/proof.ts';
import { retirement } from '../../decide/proof/return.ts';
import {
  FailedError,
  messageOf,
  PveError,
  rethrowUnlessExpected,
  rethrowUnlessStepFailed,
} from '../../errors.ts';
import type { Incarnation } from '../../model/decision.ts';
import type { Container } from '../../model/inventory.ts';
import { fencesOf } from '../../model/node.ts';
import type { Observation } from '../../model/observation.ts';
import { formatOnbootNote, parseOnbootNote, type OnbootNote } from '../../model/onboot-note.ts';
import type { Operation } from '../../model/operation.ts';
import type { PveApi } from '../../pve/api.ts';
import { configFacts, configFromText } from '../../pve/parse.ts';
import type { ActContext } from '../operation/context.ts';
import { orderShell, shellNodes, shellOf } from '../operation/shell.ts';
import type { OperationContext } from '../operation/steps.ts';
import { observeClosely } from '../operation/observe-closely.ts';

type At = Pick<Incarnation, 'cluster' | 'node' | 'vmid' | 'type'>;
type Asker = ActContext & { readonly op?: Operation };

/** The journal's entry in place of the group or rule that binds a guard. */
export const BY_SHELL = 'onboot';

const TRIES = 4;
const HANGS_MS = 10_000;

interface Config {
  readonly sha1: string;
  readonly onboot: boolean;
  readonly note: OnbootNote | null;
}

/**
 * Turns off the onboot of an original whose node is proven to be without power; the start gate reads it back. Returns a
 * sentence; null: this is impossible, and a guard is needed. Idempotent.
 */
export async function keepOff(
  context: OperationContext,
  api: PveApi,
  original: Incarnation,
): Promise<string | null> {
  const { op, operations, inventory, teller, signal } = context;
  const { cluster, node } = original;
  if ((inventory.clusters[cluster]?.shell ?? null) === null || fencesOf(inventory, original).length === 0)
    return null;
  // An existing guard is kept, and an HA entry that isn't ours forbids all of this.
  if ((await api.haResources({ signal })).some(({ sid }) => isAbout(sid, original.vmid))) return null;
  const { guard } = op.data;
  if (guard !== null) op.data.guard = { ...guard, group: BY_SHELL };
  try {
    const isOff = await withoutDrops(context, async () => {
      const before = await readConfig(context, api, original);
      const by = before.note?.by ?? [];
      if (!before.onboot && by.includes(op.id)) return true;
      if (!(await isWithoutPower(context, original))) return false;
      operations.save(op);
      const was = before.onboot || (before.note?.was ?? false);
      const note = { was, by: [...new Set([...by, op.id])] };
      await writeConfig(context, api, original, before, { onboot: false, note });
      return true;
    });
    if (!isOff) op.data.guard = guard;
    return isOff
      ? `${ctOrVm(original)} has onboot=0 in its config: it will not start when ${node} returns`
      : null;
  } catch (error) {
    rethrowUnlessStepFailed(error, context.signal);
    // It may have been written all the same, and then an undo has to revert it.
    if (!(error instanceof PveError) || error.outcome !== 'unknown') op.data.guard = guard;
    const text = `${ctOrVm(original)} gets an HA guard, since its onboot could not be turned off: ${messageOf(error)}`;
    teller.tell({ kind: 'note', level: 'info', container: op.container, text });
    return null;
  }
}

/**
 * Repeats the work when sshd drops a connection, as it may do when ten come at once (MaxStartups). A connection that hangs is
 * not repeated.
 */
async function withoutDrops<T>({ runtime }: Asker, work: () => Promise<T>): Promise<T> {
  const begun = runtime.clock.now();
  for (let attempt = 1; ; attempt += 1)
    try {
      return await work();
    } catch (error) {
      const isDropped = error instanceof PveError && error.outcome === 'unknown';
      if (!isDropped || attempt === TRIES || runtime.clock.now() - begun > HANGS_MS) throw error;
    }
}

/**
 * Whether the node is certainly without power. One that may still live would go on running its containers, and only a guard
 * would stop them when it can be reached again.
 */
async function isWithoutPower(context: OperationContext, original: Incarnation): Promise<boolean> {
  const { container, inventory, runtime, state } = context;
  // The original's addresses have just been listened to, and will be again before the start.
  const look = { services: false, backups: false, suspects: [original] };
  const observation = await observeClosely(context, container, look);
  const { level } = proofOf({
    incarnation: original,
    observation,
    probes: [],
    inventory,
    state: state.read(),
    now: runtime.clock.now(),
  });
  return level === 3;
}

/**
 * Right before a start, adds to the observation which other copies on silent nodes have onboot=0, if nothing else keeps them
 * down. If this can't be read, it stays unknown. `from`: a copy that may be missing in the lists.
 */
export async function addOnbootOff(
  context: Asker,
  container: Container,
  observation: Observation,
  from: Incarnation | null,
): Promise<void> {
  const { apis, inventory, state, signal } = context;
  const known = state.read();
  const seen = allCopies(incarnationsOf(container, observation, known.containers[container.name]));
  const all = from === null || seen.some((one) => samePlace(one, from)) ? seen : [...seen, from];
  for (const copy of all) {
    const { cluster, node, vmid } = copy;
    const view = observation.clusters[cluster];
    const api = apis.get(cluster);
    if (view === undefined || view.via === null || api === undefined || apiAnswers(view, node)) continue;
    if ((inventory.clusters[cluster]?.shell ?? null) === null || copy.phase === 'restored') continue;
    if (retirement(container, copy, view, false, known).settled) continue;
    try {
      const { onboot } = await withoutDrops(context, () => readConfig(context, api, copy));
      if (onboot) continue;
      view.onbootOff = [...(view.onbootOff ?? []), { node, vmid }];
    } catch (error) {
      rethrowUnlessExpected(error, signal);
    }
  }
}

/** Reads an original's config through a root shell. Throws PveError. */
export async function readConfig(context: Asker, api: PveApi, original: At): Promise<Config> {
  const text = await orderShell(context, api, {
    shell: shellOf(context, original.cluster, 'this'),
    nodes: await shellNodes(context, api, original),
    what: `reading the config of ${ctOrVm(original)}`,
    order: { kind: 'read-config', path: configPath(original.node, original) },
  });
  const [, sha1] = /^([0-9a-f]{40})\b/.exec(text) ?? [];
  if (sha1 === undefined) throw new FailedError(`the config of ${ctOrVm(original)} could not be read`);
  const { onboot, description } = configFacts(configFromText(text.slice(text.indexOf('\n') + 1)));
  return { sha1, onboot, note: parseOnbootNote(description) };
}

/** Writes an original's onboot and note through a root shell. Throws PveError. */
export async function writeConfig(
  context: OperationContext,
  api: PveApi,
  original: At,
  { sha1 }: Config,
  { onboot, note }: Pick<Config, 'onboot' | 'note'>,
): Promise<void> {
  context.operations.assertLease(context.op);
  await orderShell(context, api, {
    shell: shellOf(context, original.cluster, 'this'),
    nodes: await shellNodes(context, api, original),
    what: `change of the onboot of ${ctOrVm(original)}`,
    order: {
      kind: 'set-onboot',
      path: configPath(original.node, original),
      sha1,
      onboot,
      note: note === null ? '' : formatOnbootNote(note),
    },
  });
}
