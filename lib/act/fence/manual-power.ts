/**
 * Lets an operator power a node off or on. No automatic action uses this, and no other code powers a node on.
 */

import { isPaired, peerKey, type PairedCluster, witnessUrl } from '../../decide/nodes/pair.ts';
import { quorateWithout } from '../../decide/nodes/quorum-without.ts';
import { recordFenceVerified } from '../../decide/nodes/verified-fences.ts';
import { verifyAndConfirm } from '../../decide/remedies/replies.ts';
import { powerSwitches } from '../../fence/driver.ts';
import type { PowerSwitch } from '../../fence/switch.ts';
import { guestLabel } from '../../model/cluster/guest-kind.ts';
import { fencesOf, nodeKey } from '../../model/cluster/node-key.ts';
import { apiResponds } from '../../model/cluster/node-online.ts';
import type { ClusterView } from '../../model/cluster/observation.ts';
import type { WitnessReport } from '../../model/cluster/pair.ts';
import type { FenceConfig } from '../../model/inventory/fence.ts';
import { fenceName, switchesPower } from '../../model/inventory/fence.ts';
import { memberName, ownMember, peerOf } from '../../model/inventory/mutual.ts';
import type { Operation } from '../../model/operation.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { askWitness } from '../../observe/nodes/pair.ts';
import { advice, textOf } from '../../util/advice.ts';
import { OtherInstanceError, FailedError, InputError, StateError } from '../../util/errors.ts';
import { listed } from '../../util/text.ts';
import type { ActContext } from '../operation/context.ts';
import type { NodeRef } from './confirm.ts';
import { operationsToCancel, revokeFenceProof } from './dependent-operations.ts';
import { refuseOutdatedBoot } from './outdated-boot.ts';
import { viewOf } from './overview.ts';
import { createPveFence } from './pve.ts';
import { createSshFence } from './ssh.ts';
import { switchPower } from './switch-power.ts';

/** An orderly shutdown waits up to three minutes for the guests (docs/dev/proxmox.md, “Power”). */
const SHUT_DOWN_WITHIN_MS = 240_000;
const POLL_MS = 1_000;
/** A node that has just lost power may still appear to respond. */
const OFFLINE_WITHIN_MS = 15_000;

interface PowerRequest {
  readonly place: NodeRef;
  /** The argument of --yes. */
  readonly yes: string | undefined;
  /** Asks the operator instead of requiring --yes; undefined: there is no terminal. */
  readonly ask?: ((consequences: readonly string[]) => Promise<boolean>) | undefined;
  /** Uses only this driver. */
  readonly driver: string | undefined;
  /** Only reports what would be done. */
  readonly dryRun: boolean;
  /** Powers on a node although it would get quorum with outdated configs. */
  readonly force?: boolean;
}

interface Candidate extends PowerSwitch {
  readonly config: FenceConfig;
  /** A device reports the power state, so its "off" is proof. */
  readonly proves: boolean;
}

/**
 * Powers a node off with the first driver that succeeds. Without a confirmation, throws an InputError
 * that lists what would go down. Throws FailedError if no driver succeeds.
 */
export async function powerOffManually(context: ActContext, request: PowerRequest): Promise<string> {
  const { place } = request;
  const { cluster, node } = place;
  const peer = peerOf(context.inventory, cluster);
  if (peer !== null && ownMember(context.inventory)?.cluster === cluster)
    throw new OtherInstanceError(
      `ProxWarden runs on ${node}, so it could neither verify the result nor power the node on again`,
      memberName(context.inventory, peer.cluster),
    );
  const view = await viewOf(context, cluster);
  const consequences = consequencesOf(view, node);
  if (request.dryRun) return preview(request, 'off', consequences, selectDrivers(context, request, view));
  await requireConfirmation(request, 'off', consequences);
  const candidates = selectDrivers(context, request, view);
  const wasOnline = view !== null && apiResponds(view, node);
  const config = context.inventory.clusters[cluster];
  const witness = isPaired(config) ? witnessOf(context, config, view) : null;
  // Only a witness that reached the node before can show that this plug took it down.
  const seenBy = (await witness?.ask())?.result === 'online' ? witness : null;
  if (candidates.some((driver) => driver.proves)) await recordFenceAttempt(context, place, view, seenBy);
  const failures: string[] = [];
  for (const driver of candidates) {
    const { trouble, read } = await switchPower(context, driver, {
      send: () => driver.off(context.signal),
      isDone: (power) => (driver.proves ? power === 'off' : power !== 'on'),
      ...(driver.proves ? {} : { withinMs: SHUT_DOWN_WITHIN_MS }),
    });
    if (driver.proves && read.power === 'off') {
      await recordPowerChange(context, place, 'off');
      const text = `${node} is powered off (${driver.name} reports ${read.detail})`;
      return wasOnline ? `${text}${await waitUntilOffline(context, place, driver, seenBy)}` : text;
    }
    if (!driver.proves && trouble === null && read.power !== 'on')
      return `${node} was asked to shut down (${driver.name}) and no longer responds, which does not prove that it is powered off; ${textOf(verifyAndConfirm(context.inventory, place))}`;
    failures.push(
      `${driver.name}: ${trouble ?? 'power-off requested'}, and the power status is ${read.power} (${read.detail})`,
    );
  }
  throw new FailedError(`cannot power off ${node}: ${failures.join('; ')}`);
}

/**
 * Powers a node on. Throws as `powerOffManually` does, and BlockedError while an operation relies on the node being
 * off.
 */
export async function powerOnManually(context: ActContext, request: PowerRequest): Promise<string> {
  const { node } = request.place;
  if (!request.dryRun) await requireConfirmation(request, 'on', []);
  if (request.force !== true) await refuseOutdatedBoot(context, request.place);
  const waiting = await operationsToCancel(context, request.place);
  const failures: string[] = [];
  const able = selectDrivers(context, request, null).filter(({ on }) => on !== null);
  if (request.dryRun && able.length > 0)
    return preview(
      request,
      'on',
      waiting.map((op) => `would cancel ${waitingText(op)}`),
      able,
    );
  const cancelled = able.length === 0 ? [] : await revokeFenceProof(context, request.place, waiting);
  for (const op of cancelled)
    context.reporter.report({
      kind: 'note',
      level: 'warn',
      container: op.container,
      text: `cancelled ${waitingText(op)}`,
    });
  for (const driver of able) {
    const { trouble, read } = await switchPower(context, driver, {
      send: async () => driver.on?.(context.signal),
      isDone: (power) => power === 'on',
    });
    if (read.power === 'on') {
      await recordPowerChange(context, request.place, 'on');
      return `${node} is powered on (${driver.name} reports ${read.detail})${request.force === true ? '' : '; the next run verifies that no old copy is running on it'}`;
    }
    failures.push(
      `${driver.name}: ${trouble ?? 'power-on requested'}, and the power status is ${read.power} (${read.detail})`,
    );
  }
  throw new FailedError(
    `cannot power on ${node}: ${failures.join('; ') || 'none of its fence drivers supports power-on'}`,
  );
}

function waitingText({ id, container, action }: Operation): string {
  return `failover ${id} of ${container}${action?.mode === 'automatic' ? ', which is waiting for quorum' : ''}`;
}

function preview(
  { place: { node } }: PowerRequest,
  power: 'off' | 'on',
  consequences: readonly string[],
  drivers: readonly Candidate[],
): string {
  const means = drivers.map(({ name }) => name).join(', then ');
  return [`would power ${power} ${node} using ${means}`, ...consequences].join('; ');
}

async function requireConfirmation(
  { place, yes, ask }: PowerRequest,
  power: 'off' | 'on',
  consequences: readonly string[],
): Promise<void> {
  const { cluster, node } = place;
  if (yes === node || yes === nodeKey({ cluster, node })) return;
  if (yes === undefined && ask !== undefined) {
    if (await ask(consequences)) return;
    throw new InputError(`${node} was not powered ${power}`);
  }
  throw new InputError(
    [`this command powers ${power} ${node}`, ...consequences].join('; ') +
      (yes === undefined ? '' : `; --yes names ${yes}, not ${node}`),
    { hint: advice`to confirm, run ${proxwarden(`fence ${power}`, node, { yes: node })}` },
  );
}

/** Lists everything that goes down with the node. */
function consequencesOf(view: ClusterView | null, name: string): string[] {
  if (view === null || view.via === null) return ['its running guests cannot be listed now'];
  const node = view.nodes.find((n) => n.name === name);
  if (node === undefined) return [`${view.cluster} has no node ${name}`];
  const guests = view.guests.filter((g) => g.node === name && g.status === 'running');
  const running = guests.map((g) => `${guestLabel(g)} (${g.name})`);
  return [
    `${name} is ${node.online ? 'online' : 'offline'} and runs ${listed(running, 12) || 'no guests'}`,
    ...(view.standalone || quorateWithout(view.nodes, name, undefined)
      ? []
      : ['the other nodes would lose quorum unless a QDevice votes']),
    ...(node.online ? ['its protected guests would be failed over'] : []),
  ];
}

function selectDrivers(
  context: ActContext,
  { place, driver: named }: PowerRequest,
  view: ClusterView | null,
): Candidate[] {
  const { inventory, apis, runtime } = context;
  const { cluster, node } = place;
  const configs = fencesOf(inventory, place).filter((c) => named === undefined || fenceName(c) === named);
  const api = apis.get(cluster);
  const shell = inventory.clusters[cluster]?.shell ?? null;
  const found = configs.flatMap((config): Candidate[] => {
    if (switchesPower(config))
      return powerSwitches([config], runtime).map((powerSwitch) => ({
        ...powerSwitch,
        config,
        proves: true,
      }));
    if (api === undefined) return [];
    if (config.driver === 'pve') {
      // The node stops responding when it shuts down, so use another node's endpoint.
      const other = view?.endpoints.find((e) => e.ok && e.quorate && e.node !== node) ?? null;
      if (other !== null) api.useEndpoint(other.endpoint);
      return [{ ...createPveFence(api, node), config, proves: false }];
    }
    if (config.driver === 'ssh' && shell !== null)
      return [{ ...createSshFence({ api, shell, node }, runtime), config, proves: false }];
    return [];
  });
  if (found.length > 0) return found;
  throw new InputError(
    named === undefined
      ? `${node} has no fence device that can switch its power; add one to its fence list in the inventory`
      : `${node} has no fence device ${named} (configured: ${fencesOf(inventory, place).map(fenceName).join(', ') || 'none'})`,
  );
}

/** The other node of a pair. */
interface Witness {
  /** `cluster/node`. */
  readonly place: string;
  readonly ask: () => Promise<WitnessReport>;
}

function witnessOf(context: ActContext, cluster: PairedCluster, view: ClusterView | null): Witness {
  const url = witnessUrl(cluster, view?.nodes[0]?.ip);
  return { place: peerKey(cluster), ask: () => askWitness(context, cluster, url) };
}

/** Records the fence on disk before the command is sent: if another node goes offline now, it was the wrong plug. */
async function recordFenceAttempt(
  { state, runtime }: ActContext,
  place: NodeRef,
  view: ClusterView | null,
  witness: Witness | null,
): Promise<void> {
  const { cluster, node } = place;
  const othersOnline = (view?.nodes ?? []).filter((n) => n.online && n.name !== node).map((n) => n.name);
  if (witness !== null) othersOnline.push(witness.place);
  const at = runtime.clock.now();
  await state.update((s) => void (s.fenced[nodeKey({ cluster, node })] = { at, othersOnline }));
}

/**
 * Waits until the node stops responding, which verifies that this fence powers off the right node. Returns a remark to
 * append to the result. Throws FailedError if the node keeps responding.
 */
async function waitUntilOffline(
  context: ActContext,
  place: NodeRef,
  { name, config }: Pick<Candidate, 'name' | 'config'>,
  witness: Witness | null,
): Promise<string> {
  const { apis, runtime, signal, state } = context;
  const { cluster, node } = place;
  const api = apis.get(cluster);
  if (api === undefined) return '';
  const until = runtime.clock.now() + OFFLINE_WITHIN_MS;
  for (;;) {
    const views = await Promise.all(api.endpoints.map((endpoint) => api.endpointView(endpoint, { signal })));
    const other = views.find((view) => view.ok && view.node !== node);
    if (other !== undefined) api.useEndpoint(other.endpoint);
    const own = views.some((view) => view.ok && view.node === node);
    if (!own && (other === undefined || !(await api.nodeAnswers(node, { signal })))) {
      // If no node responds any more, the plug may be that of a network switch.
      const report = await witness?.ask();
      if (report !== undefined && report.result !== 'unreachable')
        throw new FailedError(
          `the ${name} fence device reports power off, but the other node does not confirm that ${node} is down: ${report.detail}`,
          { hint: 'check whether that plug powers the other node or a network switch' },
        );
      // In a mutual pair, this host is the other node.
      if (other === undefined && report === undefined && ownMember(context.inventory) === null)
        return views.length === 1
          ? ''
          : '; no other node of the cluster responds either, so this may be the wrong plug';
      await state.update((s) =>
        recordFenceVerified(s, nodeKey({ cluster, node }), config, runtime.clock.now()),
      );
      return '';
    }
    if (runtime.clock.now() >= until) {
      await recordPowerChange(context, place, 'on');
      throw new FailedError(`the ${name} fence device reports power off, but ${node} still responds`, {
        hint: 'check whether the plug belongs to another machine, or the node has a second power supply or a battery',
      });
    }
    await runtime.clock.sleep(POLL_MS, signal);
  }
}

/**
 * Records the power change, so that operators are reminded of a powered-off node until it has power again. A failed
 * write is ignored, because the power has been switched either way.
 */
async function recordPowerChange(
  { state, runtime }: ActContext,
  { cluster, node }: NodeRef,
  power: 'on' | 'off',
): Promise<void> {
  try {
    await state.update((s) => {
      const record = s.fenced[nodeKey({ cluster, node })];
      if (record === undefined) return;
      if (power === 'off') record.offAt = runtime.clock.now();
      else delete record.offAt;
    });
  } catch (error) {
    if (!(error instanceof StateError)) throw error;
  }
}
