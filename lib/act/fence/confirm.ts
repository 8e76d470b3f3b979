/** Records an operator's confirmation that a node is off, after checking that the node shows no sign of running. */
import { BlockedError, InputError, messageOf, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import type { Inventory } from '../../model/inventory/inventory.ts';
import { formatUntil } from '../../util/units.ts';
import type { ActContext } from '../operation/context.ts';
import { fenceDrivers, readAllPower } from '../../fence/driver.ts';
import { clearAlarmIfConfirmed, nodesToConfirmTogether } from '../../decide/nodes/wrong-plug.ts';
import { fencesOf } from '../../model/cluster/node-key.ts';

export interface NodeRef {
  readonly cluster: string;
  readonly node: string;
}

export interface FenceConfirmation extends NodeRef {
  readonly at: number;
  readonly by: string;
  readonly validUntil: number;
  /** Things that could not be checked. */
  readonly notes: readonly string[];
}

export type ConfirmContext = Pick<ActContext, 'inventory' | 'runtime' | 'state' | 'apis' | 'signal'>;

/** Finds a node by name. Throws InputError if no cluster, or more than one, has such a node. */
export function resolveNode(inventory: Inventory, named: string): NodeRef {
  const found = Object.values(inventory.clusters).flatMap((cluster) =>
    Object.keys(cluster.nodes)
      .filter((node) => named === node || named === `${cluster.name}/${node}`)
      .map((node): NodeRef => ({ cluster: cluster.name, node })),
  );
  const [only, second] = found;
  if (only === undefined) {
    const names = Object.values(inventory.clusters).flatMap((cluster) => Object.keys(cluster.nodes));
    throw new InputError(
      `there is no node ${named} under nodes: in the inventory (${names.join(', ') || 'it has none'})`,
    );
  }
  if (second !== undefined)
    throw new InputError(`${named} is a node of several clusters: name it CLUSTER/${named}`);
  return only;
}

/**
 * Records the confirmation of `by`. `despitePower` overrides a plug or BMC that reports "on". Throws InputError if the
 * inventory allows no manual fence, and BlockedError if the node responds or one of its fences reports power on.
 */
export async function confirmNodeOff(
  context: ConfirmContext,
  place: NodeRef,
  { by, despitePower }: { readonly by: string; readonly despitePower: boolean },
): Promise<FenceConfirmation> {
  const { inventory, runtime, state } = context;
  const { cluster, node } = place;
  const fences = fencesOf(inventory, place);
  const manual = fences.find((f) => f.driver === 'manual');
  if (manual?.driver !== 'manual')
    throw new InputError(
      `the inventory does not take a person's word for ${node}: add \`- manual\` to its fence`,
    );
  const notes = await assertNotResponding(context, place);
  if (!despitePower) await assertNotPoweredOn(context, place);
  const at = runtime.clock.now();
  const key = `${cluster}/${node}`;
  const before = nodesToConfirmTogether(state.read(), key);
  const after = await state.update((s) => {
    s.fenceConfirmed[key] = { at, by };
    clearAlarmIfConfirmed(s, key);
  });
  notes.push(...wrongPlugAdvice(before, nodesToConfirmTogether(after, key)));
  return { cluster, node, at, by, validUntil: at + manual.validMs, notes };
}

/** The operator's remaining steps if fencing one of two nodes took both down. */
function wrongPlugAdvice(before: readonly string[], left: readonly string[]): string[] {
  if (before.length === 0) return [];
  return left.length > 0
    ? [
        `it counts once you have also confirmed ${left.join(' and ')}: they went down together, and the machine that you have found off may be the other one`,
      ]
    : ['their fences count again once `proxwarden rehearse` has seen each of them take its own node down'];
}

/** Verifies that the node does not respond, in case its name was mistyped. Returns what could not be checked. */
async function assertNotResponding(
  { apis, signal }: ConfirmContext,
  { cluster, node }: NodeRef,
): Promise<string[]> {
  const api = apis.get(cluster);
  if (api === undefined) return [`ProxWarden could not ask whether ${node} answers`];
  const views = await Promise.all(api.endpoints.map((endpoint) => api.endpointView(endpoint, { signal })));
  const own = views.find((view) => view.ok && view.node === node);
  if (own !== undefined) throw stillOnlineError({ cluster, node }, `its API answers at ${own.endpoint}`);
  const quorate = views.find((view) => view.ok && view.quorate);
  if (quorate === undefined)
    return [`ProxWarden could not ask whether ${node} answers: no quorate node of ${cluster} does`];
  api.useEndpoint(quorate.endpoint);
  let responds: boolean;
  try {
    responds = await api.nodeAnswers(node, { signal });
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return [`ProxWarden could not ask whether ${node} answers: ${messageOf(error)}`];
  }
  if (responds) throw stillOnlineError({ cluster, node }, `its API answers through ${quorate.endpoint}`);
  return quorate.online.includes(node)
    ? [`${cluster} still lists ${node} as online: your word counts once it does not, within ten seconds`]
    : [];
}

function stillOnlineError({ cluster, node }: NodeRef, sign: string): BlockedError {
  return new BlockedError(`${cluster}/${node} is not off: ${sign}`, {
    hint: 'is it another node that is dead? `proxwarden check` shows what ProxWarden sees of them',
  });
}

async function assertNotPoweredOn(context: ConfirmContext, place: NodeRef): Promise<void> {
  const { cluster, node } = place;
  const drivers = fenceDrivers(fencesOf(context.inventory, place), context.runtime);
  const on = (await readAllPower(drivers, context.runtime, context.signal)).find(
    (read) => read.power === 'on',
  );
  if (on === undefined) return;
  throw new BlockedError(`${cluster}/${node} has power: its ${on.driver} fence says on (${on.detail})`, {
    hint: `switch it off first: \`proxwarden fence off ${node} --yes ${node}\`; if you have seen that it is off all the same, repeat with --despite-power`,
  });
}

/** Formats a confirmation for display: `noted: …`. */
export function confirmationText({ by, node, at, validUntil, notes }: FenceConfirmation): string {
  return [
    `noted: ${by} says that ${node} is off; it holds for ${formatUntil(validUntil, at)}, and only while ${node} is silent`,
    ...notes.map((note) => `note: ${note}`),
  ].join('\n');
}
