import { requestStart, requestStop } from '../../cluster/ha-requests.ts';
import { managedAs } from '../../cluster/ha-service.ts';
import { CALL } from '../../guests/config-locks.ts';
import { changedConfig, configForApi } from '../../guests/config.ts';
import { checkCreate, privilegeOf, storedNet } from '../../guests/container/create.ts';
import { runCreate, runRestore } from '../../guests/container/restore.ts';
import { missingDeviceError } from '../../guests/host-paths.ts';
import { interfaces } from '../../guests/interfaces.ts';
import { spawnReboot, spawnShutdown } from '../../guests/power.ts';
import { demandTags } from '../../guests/tags.ts';
import { guestStatus } from '../../guests/view.ts';
import { ApiError } from '../http.ts';
import type { Call, Route } from '../route.ts';
import {
  asApiResult,
  changesOf,
  demandChangedBridges,
  demandDigest,
  demandOf,
  refuseSkiplock,
} from './config-changes.ts';
import { demandDestroyable, runDestroy } from './guest-destroy.ts';
import { overruledBy } from './overrule.ts';

const POWER = ['/vms/{vmid}', 'VM.PowerMgmt'] as const;
const AUDIT = ['/vms/{vmid}', 'VM.Audit'] as const;

export const lxcRoutes: readonly Route[] = [
  { endpoint: 'GET /nodes/{node}/lxc', answer: list },
  { endpoint: 'GET /nodes/{node}/lxc/{vmid}/config', demands: AUDIT, answer: config },
  { endpoint: 'GET /nodes/{node}/lxc/{vmid}/interfaces', demands: AUDIT, answer: interfaces },
  {
    endpoint: 'PUT /nodes/{node}/lxc/{vmid}/config',
    demands: [
      '/vms/{vmid}',
      'VM.Config.Disk',
      'VM.Config.CPU',
      'VM.Config.Memory',
      'VM.Config.Network',
      'VM.Config.Options',
    ],
    answer: putConfig,
  },
  { endpoint: 'GET /nodes/{node}/lxc/{vmid}/status/current', demands: AUDIT, answer: current },
  { endpoint: 'POST /nodes/{node}/lxc/{vmid}/status/start', demands: POWER, answer: start },
  { endpoint: 'POST /nodes/{node}/lxc/{vmid}/status/stop', demands: POWER, answer: stop },
  { endpoint: 'POST /nodes/{node}/lxc/{vmid}/status/shutdown', demands: POWER, answer: shutdown },
  { endpoint: 'POST /nodes/{node}/lxc/{vmid}/status/reboot', demands: POWER, answer: reboot },
  { endpoint: 'POST /nodes/{node}/lxc', answer: create },
  { endpoint: 'DELETE /nodes/{node}/lxc/{vmid}', demands: ['/vms/{vmid}', 'VM.Allocate'], answer: destroy },
];

async function list({ world, caller, node }: Call): Promise<unknown> {
  await world.guests.starts.settled(node);
  return world.cfs
    .list(node, 'lxc')
    .filter((vmid) => caller.may(`/vms/${vmid}`, 'VM.Audit'))
    .map((vmid) => guestStatus(world, node, vmid));
}

function config({ world, node, params }: Call): unknown {
  return configForApi('lxc', world.guests.config(node, params.vmid(), 'lxc').text);
}

async function current({ world, node, params }: Call): Promise<unknown> {
  const vmid = params.vmid();
  await world.guests.starts.settled(node, vmid);
  world.guests.config(node, vmid, 'lxc');
  return { ...guestStatus(world, node, vmid), ha: managedAs(world, vmid) };
}

async function putConfig(call: Call): Promise<unknown> {
  const { world, node, params } = call;
  await asApiResult(world.locks.under(CALL, node, params.vmid(), () => changeCt(call)));
  return null;
}

async function changeCt(call: Call): Promise<void> {
  const { world, caller, node, params } = call;
  const vmid = params.vmid();
  const { guests } = world;
  const { keys, description } = changesOf(params);
  const before = guests.config(node, vmid, 'lxc');
  const { values } = before.config;
  const lock = values.get('lock');
  if (lock !== undefined) throw new ApiError(500, `CT is locked (${lock})`);
  demandDigest(params, before.text);
  const demand = demandOf(call, vmid);
  for (const key of keys.keys()) demand(privilegeOf(key));
  if (description !== undefined) demand('VM.Config.Options');
  demandChangedBridges(call, values, keys);
  if (keys.has('tags')) demandTags(world, caller, values.get('tags'), keys.get('tags') ?? '');
  for (const [key, value] of keys)
    if (value !== null && /^net\d+$/.test(key))
      keys.set(
        key,
        storedNet(value, () => world.core.newMac()),
      );
  await guests.write(node, vmid, changedConfig(before.config, keys, description), world.tasks.newPid(node));
  // An interrupted restore leaves such a config, once it is unlocked. The change is written despite the error.
  if (!values.has('rootfs')) throw new ApiError(500, "missing 'arch' - internal error");
  guests.reconfigured(node, vmid);
  // This error also follows the write (measured on 9.2.11).
  const device = missingDeviceError(world, node, guests.config(node, vmid, 'lxc').config);
  if (device !== null) throw new ApiError(500, device);
}

function start(call: Call): unknown {
  const { world, caller, node, params } = call;
  const vmid = params.vmid();
  refuseSkiplock(call);
  world.nodes.demandQuorum(node);
  if (world.guests.copy(node, vmid) !== undefined) throw new ApiError(500, `CT ${vmid} already running`);
  return requestStart(world, { node, vmid, owner: caller.id, kind: 'lxc' }).upid;
}

function stop(call: Call): unknown {
  const { world, caller, node, params } = call;
  const vmid = params.vmid();
  refuseSkiplock(call);
  if (world.guests.copy(node, vmid) === undefined) throw new ApiError(500, `CT ${vmid} not running`);
  return requestStop(world, { node, vmid, owner: caller.id, kind: 'lxc', overrules: overruledBy(call) }).upid;
}

function shutdown({ world, caller, node, params }: Call): unknown {
  const vmid = params.vmid();
  if (world.guests.copy(node, vmid) === undefined) throw new ApiError(500, `CT ${vmid} not running`);
  const patience = { seconds: params.integer('timeout') ?? 60, force: params.flag('forceStop') };
  return spawnShutdown(world, { node, vmid, owner: caller.id }, patience).upid;
}

function reboot({ world, caller, node, params }: Call): unknown {
  const vmid = params.vmid();
  // Proxmox's message uses VM here, but CT elsewhere.
  if (world.guests.copy(node, vmid) === undefined) throw new ApiError(500, `VM ${vmid} not running`);
  return spawnReboot(world, { node, vmid, owner: caller.id }).upid;
}

function create({ world, caller, node, params }: Call): unknown {
  const request = checkCreate(world, caller, node, params);
  const run = request.restore ? runRestore : runCreate;
  return world.tasks.spawn(
    node,
    request.restore ? 'vzrestore' : 'vzcreate',
    String(request.vmid),
    caller.id,
    (worker) => run(world, worker, caller, request),
  ).upid;
}

function destroy(call: Call): unknown {
  const { world, caller, node, params } = call;
  const { guests, tasks } = world;
  const vmid = params.vmid();
  demandDestroyable(call, 'lxc');
  if (guests.copy(node, vmid) !== undefined && !params.flag('force'))
    throw new ApiError(500, `unable to destroy CT ${vmid} - container is running`);
  return tasks.spawn(node, 'vzdestroy', String(vmid), caller.id, (worker) =>
    world.locks.under(worker, node, vmid, async () => {
      if (guests.copy(node, vmid) !== undefined) {
        worker.log(`forced to stop CT ${vmid} before destroying!`);
        await worker.sleep(1_900);
        guests.ended(node, vmid, 'stopped to be destroyed');
      }
      await runDestroy(call, worker, 'lxc');
    }),
  ).upid;
}
