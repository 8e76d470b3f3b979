/** Reads what the last of two nodes shows, if its expected votes may be lowered. Without a third vote it has no quorum. Reads only. */
import { guestName } from '../model/rehearsal.ts';
import { oldConfigs, whyNotLowered, type Survivor } from '../decide/nodes/left-alone.ts';
import { messageOf, rethrowUnlessRequestFailed } from '../errors.ts';
import type { Inventory } from '../model/inventory.ts';
import { DEAF } from '../model/left-alone.ts';
import type { ClusterView } from '../model/observation.ts';
import type { State } from '../model/state.ts';
import { listed } from '../text.ts';
import { NODE_DEADLINE_MS, viewThrough, type ViewDeps } from './view.ts';
import { hostIn } from '../url.ts';
import { saidBy, startsOn } from './ask-root.ts';
import { bootedAlone } from './booted-alone.ts';

interface Known {
  readonly inventory: Pick<Inventory, 'containers'>;
  readonly state: State;
}

/**
 * The view through that node, marked `leftAlone`, if the inventory says `lowerVotes: after-fence`. Else `blind` as it is, with
 * the reason if that is known.
 */
export async function viewOfSurvivor(blind: ClusterView, deps: ViewDeps, known: Known): Promise<ClusterView> {
  if (blind.via !== null || blind.standalone) return blind;
  const [left, second] = blind.endpoints.filter(({ ok }) => ok);
  if (second !== undefined) return { ...blind, problems: apart(blind) };
  if (left === undefined) return bootedAlone(blind, deps, known.state);
  if (deps.cluster.lowerVotes === undefined) return blind;
  return throughIt(blind, left.endpoint, deps, known);
}

/**
 * The problems of the view. If several nodes answer and each sees only itself, none of them is dead, only the network between
 * them, and the problem says that.
 */
export function apart({ endpoints, problems }: ClusterView): string[] {
  const answering = endpoints.filter(({ ok }) => ok);
  const names = [...new Set(answering.flatMap(({ node }) => node ?? []))].toSorted();
  const isApart = answering.every(({ node, online }) => online.every((name) => name === node));
  if (!isApart || names.length < 2) return problems;
  const where = names.length === 2 ? 'the cable between them' : 'the network between them';
  return [`${listed(names)} don't hear each other, so none of them has quorum: look at ${where}`];
}

/**
 * Marks the view of a runner that is on one of two nodes. Without a QDevice neither node can say which of them is dead: with
 * `two_node: 1` both have quorum.
 */
export async function markOwnNode(view: ClusterView, { api, runtime, signal }: ViewDeps): Promise<void> {
  if (!view.quorate || view.nodes.length !== 2 || view.nodes.every(({ online }) => online)) return;
  const addresses = (await runtime.machine?.())?.addresses ?? [];
  if (!view.nodes.some(({ ip }) => ip != null && addresses.includes(ip))) return;
  try {
    if ((await api.inspect.qdevice({ signal, timeoutMs: NODE_DEADLINE_MS })) !== null) return;
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
  }
  view.runnerOnOne = true;
}

async function throughIt(
  blind: ClusterView,
  endpoint: string,
  deps: ViewDeps,
  { inventory, state }: Known,
): Promise<ClusterView> {
  const { api, cluster, runtime, signal } = deps;
  const options = { signal, timeoutMs: NODE_DEADLINE_MS };
  const seen = await api.endpointView(endpoint, options);
  const { node, nodes } = seen;
  const other = nodes.find(({ name }) => name !== node);
  if (!seen.ok || seen.quorate || node === null || nodes.length !== 2 || other?.online !== false)
    return blind;
  api.useEndpoint(endpoint);
  try {
    const host = nodes.find(({ name }) => name === node)?.ip ?? hostIn(endpoint);
    const [view, greeting] = await Promise.all([
      viewThrough(deps, seen),
      saidBy(deps, { node, host }, { kind: 'greet' }),
    ]);
    const guests = view.guests.filter((guest) => guest.node === node);
    const [bootedAt, votes, device, macs] = await Promise.all([
      api.inspect.bootedAt(node, options),
      api.inspect.votes(options),
      api.inspect.qdevice(options),
      Promise.all(guests.map((guest) => api.inspect.macsOf(guest, options))),
    ]);
    const isDeaf = greeting?.includes(DEAF) === true;
    const survivor: Survivor = {
      cluster: cluster.name,
      node,
      other: other.name,
      bootedAt,
      votes: Object.values(votes).reduce((sum, one) => sum + one, 0),
      device: device !== null ? 'silent' : isDeaf ? 'unheard' : 'none',
      guests: guests.map(({ type, vmid, name }, index) => ({
        name: guestName({ type, vmid, name }),
        macs: macs[index] ?? [],
      })),
    };
    const not = whyNotLowered(survivor, {
      inventory,
      state,
      machine: (await runtime.machine?.()) ?? { addresses: [], macs: [] },
      addresses: nodes.flatMap(({ ip }) => ip ?? []),
      now: runtime.clock.now(),
    });
    if (not === null)
      return {
        ...view,
        endpoints: blind.endpoints,
        quorate: false,
        problems: [`${node} has no quorum without ${other.name}`],
        leftAlone: { node, other: other.name, bootedAt },
      };
    const booted = not.old ? await bootedAlone(blind, deps, state) : blind;
    if (booted.bootedAlone !== undefined) return booted;
    const starts = not.old ? await startsOn(deps, { node, host }) : null;
    const more = not.old ? `, ${oldConfigs(node, starts?.map(guestName) ?? null)}` : '';
    return { ...blind, problems: [`${node} has no quorum without ${other.name}, and ${not.why}${more}`] };
  } catch (error) {
    rethrowUnlessRequestFailed(error, signal);
    return { ...blind, problems: [...blind.problems, messageOf(error)] };
  }
}
