/** Plans a rehearsal from a fresh poll. */

import type { NodeRef } from '../../../act/fence/confirm.ts';
import type { ActContext } from '../../../act/operation/context.ts';
import { allRunningOperations } from '../../../act/operation/journals.ts';
import { assess, decide } from '../../../decide/decide.ts';
import type { Assessment } from '../../../decide/decision-input.ts';
import { unverifiedFences } from '../../../decide/nodes/verified-fences.ts';
import { fencesOf, nodeKey } from '../../../model/cluster/node-key.ts';
import type { ClusterView } from '../../../model/cluster/observation.ts';
import { drillVmid } from '../../../model/copies/drill.ts';
import { canPowerOn, switchesPower } from '../../../model/inventory/fence.ts';
import type { FenceConfig } from '../../../model/inventory/fence.ts';
import { labelWithName, type RunningGuest } from '../../../model/rehearsal.ts';
import { observe } from '../../../observe/observe.ts';
import type { PveApi } from '../../../pve/api.ts';
import { BlockedError, FailedError } from '../../../util/errors.ts';
import type { DrillPlan } from '../../drill/act/plan.ts';
import { autostartObstacle, rehearsalObstacle, type RehearsalObstacle } from '../decide/obstacle.ts';
import { runningAmong, stoppedAmong } from './guests.ts';
import { guestsOn } from './teardown.ts';
import { planRehearsalGuest, smallestGuests } from './template.ts';
import type { RehearsalVmPlan } from './vm.ts';

/** The vmids for the rehearsal guest and its copies: the original, one per node that is tried, and a spare. */
const VMID_COUNT = 4;
const FIRST_VMID = 990_000;

export interface RehearsalPlan {
  readonly place: NodeRef;
  readonly isStandalone: boolean;
  /** How the rehearsal guest is created. */
  readonly make: DrillPlan | RehearsalVmPlan;
  readonly vmids: readonly number[];
  /** The fence under test. */
  readonly fence: FenceConfig;
  /** The fence can also switch the power on again. */
  readonly givesPower: boolean;
  /** All guests that run in the cluster. */
  readonly guests: readonly RunningGuest[];
  /** The inventory's guests on the node. */
  readonly held: readonly string[];
}

/** Throws BlockedError or FailedError with the obstacle. */
export async function planRehearsal(context: ActContext, place: NodeRef): Promise<RehearsalPlan> {
  const { inventory, state, apis, runtime, signal, timeouts } = context;
  const { cluster, node } = place;
  const api = apis.get(cluster);
  if (api === undefined) throw new FailedError(`cluster ${cluster} is no longer in the inventory`);
  const known = state.read();
  const small = await smallestGuests(context, api, place);
  const observation = await observe({
    inventory,
    state: known,
    apis,
    runtime,
    signal,
    timeouts,
    focus: new Set(small.map(({ name }) => name)),
  });
  const now = runtime.clock.now();
  const decisions = decide({ inventory, observation, state: known, now, busy: new Map(), pendingCopies: [] });
  const running = allRunningOperations(context);
  const obstacle = rehearsalObstacle({ inventory, state: known, observation, decisions, running }, place);
  refuseFor(obstacle, node);
  const view = observation.clusters[cluster];
  if (view === undefined) throw new FailedError(`cannot read the state of cluster ${cluster}`);
  const all = view.guests.filter(({ template }) => !template);
  const guests = [
    ...(await runningAmong(context, api, guestsOn(all, [node]))),
    ...all.filter((guest) => guest.node !== node && guest.status === 'running'),
  ];
  await assertHostNotOnNode(context, api, view, node);
  const assessed = assess(inventory, observation, known).filter(
    ({ copies }) => copies.current?.cluster === cluster,
  );
  const held = assessed.flatMap(({ guest, copies }) => (copies.current?.node === node ? [guest.name] : []));
  const entriesAt = (vmid: number): Assessment[] =>
    assessed.filter(({ copies }) => copies.current?.vmid === vmid);
  const stopped = await Promise.all(
    (await stoppedAmong(context, api, guestsOn(all, [node]))).map(async (guest) => {
      const { onboot } = await api.guestDetail(node, guest.vmid, { signal });
      return { ...guest, onboot, entry: entriesAt(guest.vmid)[0] };
    }),
  );
  refuseFor(autostartObstacle(stopped, known, node), node);
  const peer = inventory.clusters[cluster]?.pair?.peer;
  const used = [
    ...view.guests,
    ...(peer === undefined ? [] : (observation.clusters[peer.cluster]?.guests ?? [])),
  ];
  const vmids = Array.from({ length: VMID_COUNT }).reduce<number[]>((taken) => {
    const next = drillVmid(FIRST_VMID, [...used.map(({ vmid }) => vmid), ...taken]);
    return next === null ? taken : [...taken, next];
  }, []);
  const fences = fencesOf(inventory, place).filter(switchesPower);
  const fence = unverifiedFences(known, nodeKey({ cluster, node }), fences)[0] ?? fences[0];
  if (fence === undefined) throw new FailedError(`${node} has no fence device`);
  return {
    place,
    isStandalone: view.standalone,
    make: await planRehearsalGuest(context, { api, place, small, observation, vmids }),
    vmids,
    fence,
    givesPower: canPowerOn([fence]),
    guests: guests.map(({ type, vmid, node: on, name }) => ({
      type,
      vmid,
      node: on,
      name,
      container: entriesAt(vmid).find(({ guest }) => guest.mode === 'protect')?.guest.name ?? null,
    })),
    held,
  };
}

function refuseFor(obstacle: RehearsalObstacle | null, node: string): void {
  if (obstacle !== null)
    throw new BlockedError(`refusing to power off ${node}: ${obstacle.why}`, { hint: obstacle.fix });
}

/** Throws BlockedError if the ProxWarden host would lose power too, and so could not finish the rehearsal. */
async function assertHostNotOnNode(
  { runtime, signal }: ActContext,
  api: PveApi,
  { nodes, guests }: ClusterView,
  node: string,
): Promise<void> {
  const machine = await runtime.machine?.();
  if (machine === undefined) return;
  const ip = nodes.find(({ name }) => name === node)?.ip;
  const here = guests.filter((guest) => guest.node === node && guest.status === 'running');
  const macs = await Promise.all(here.map((guest) => api.inspect.macsOf(guest, { signal })));
  const own = here.find((_, index) => macs[index]?.some((mac) => machine.macs.includes(mac)));
  if (own === undefined && (ip == null || !machine.addresses.includes(ip))) return;
  throw new BlockedError(
    `refusing to power off ${node}: this command is running ${own === undefined ? 'on that node' : `in ${labelWithName(own)} on that node`}`,
    { hint: 'run the rehearsal from a machine that stays powered on' },
  );
}
