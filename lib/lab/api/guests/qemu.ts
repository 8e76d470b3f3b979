import { requestStart, requestStop } from '../../cluster/ha-requests.ts';
import { managedAs } from '../../cluster/ha-service.ts';
import { CALL } from '../../guests/config-locks.ts';
import { configForApi, parseConfig } from '../../guests/config.ts';
import { isPaused } from '../../guests/copy.ts';
import { spawnReboot, spawnShutdown } from '../../guests/power.ts';
import { checkRestoreVm } from '../../guests/vm/create-vm.ts';
import { saveState } from '../../guests/vm/hibernation.ts';
import { checkNewVm, runNewVm } from '../../guests/vm/new-vm.ts';
import { runRestoreVm } from '../../guests/vm/restore-vm.ts';
import { vms } from '../../guests/vm/run-vm.ts';
import { vmDetails, vmStatus } from '../../guests/vm/view-vm.ts';
import { ApiError } from '../http.ts';
import type { Call, Route } from '../route.ts';
import { demandOf, refuseSkiplock } from './config-changes.ts';
import { demandDestroyable, runDestroy } from './guest-destroy.ts';
import { overruledBy } from './overrule.ts';
import { changeVm } from './qemu-config.ts';

const SILENCE_MS = 3_000;
const VM = '/nodes/{node}/qemu/{vmid}';
const POWER = ['/vms/{vmid}', 'VM.PowerMgmt'] as const;
const AUDIT = ['/vms/{vmid}', 'VM.Audit'] as const;
/** Any of these privileges permits the call; each key then requires its own privilege. */
const CHANGE = [
  '/vms/{vmid}',
  ...'Disk CDROM CPU Memory Network HWType Options Cloudinit'.split(' ').map((what) => `VM.Config.${what}`),
] as const;

export const qemuRoutes: readonly Route[] = [
  { endpoint: 'GET /nodes/{node}/qemu', answer: list },
  { endpoint: 'POST /nodes/{node}/qemu', answer: create },
  { endpoint: `DELETE ${VM}`, demands: ['/vms/{vmid}', 'VM.Allocate'], answer: destroy },
  { endpoint: `GET ${VM}/config`, demands: AUDIT, answer: config },
  { endpoint: `GET ${VM}/pending`, demands: AUDIT, answer: pending },
  { endpoint: `PUT ${VM}/config`, demands: CHANGE, answer: putConfig },
  { endpoint: `POST ${VM}/config`, demands: CHANGE, answer: postConfig },
  { endpoint: `GET ${VM}/status/current`, demands: AUDIT, answer: current },
  { endpoint: `POST ${VM}/status/start`, demands: POWER, answer: start },
  { endpoint: `POST ${VM}/status/stop`, demands: POWER, answer: stop },
  { endpoint: `POST ${VM}/status/shutdown`, demands: POWER, answer: shutdown },
  { endpoint: `POST ${VM}/status/reboot`, demands: POWER, answer: reboot },
  { endpoint: `POST ${VM}/status/reset`, demands: POWER, answer: reset },
  { endpoint: `POST ${VM}/status/suspend`, demands: POWER, answer: suspend },
  { endpoint: `POST ${VM}/status/resume`, demands: POWER, answer: resume },
];

function list({ world, caller, node }: Call): unknown {
  return world.cfs
    .list(node, 'qemu')
    .filter((vmid) => caller.may(`/vms/${vmid}`, 'VM.Audit'))
    .map((vmid) => vmStatus(world, node, vmid));
}

function config({ world, node, params }: Call): unknown {
  const { text } = world.guests.config(node, params.vmid(), 'qemu');
  return configForApi('qemu', text, params.flag('current'));
}

function pending({ world, node, params }: Call): unknown {
  const { text } = world.guests.config(node, params.vmid(), 'qemu');
  const changes = parseConfig(text).pending ?? new Map<string, string | null>();
  const now = configForApi('qemu', text, true);
  const entries = Object.entries(now).map(([key, value]) => {
    const change = changes.get(key);
    if (change === undefined) return { key, value };
    return change === null ? { key, value, delete: 1 } : { key, value, pending: change };
  });
  const added = [...changes].filter(([key, value]) => value !== null && !(key in now));
  return [...entries, ...added.map(([key, value]) => ({ key, pending: value }))];
}

async function putConfig(call: Call): Promise<unknown> {
  await changeVm(call)(CALL);
  return null;
}

/** Changes the config in a task. */
function postConfig(call: Call): unknown {
  const { world, caller, node, params } = call;
  const change = changeVm(call);
  return world.tasks.spawn(node, 'qmconfig', String(params.vmid()), caller.id, change).upid;
}

async function current({ world, node, params }: Call): Promise<unknown> {
  const vmid = params.vmid();
  world.guests.config(node, vmid, 'qemu');
  // Proxmox waits for an unresponsive QEMU process, and then reports it as running.
  if (world.guests.copy(node, vmid)?.hangs === true) await world.core.sleep(SILENCE_MS);
  return { ...vmStatus(world, node, vmid), ...vmDetails(world, node, vmid), ha: managedAs(world, vmid) };
}

function start(call: Call): unknown {
  const { world, caller, node, params } = call;
  refuseSkiplock(call);
  world.nodes.demandQuorum(node);
  return requestStart(world, { node, vmid: params.vmid(), owner: caller.id, kind: 'qemu' }).upid;
}

function stop(call: Call): unknown {
  const { world, caller, node, params } = call;
  refuseSkiplock(call);
  const overrules = overruledBy(call);
  return requestStop(world, { node, vmid: params.vmid(), owner: caller.id, kind: 'qemu', overrules }).upid;
}

function shutdown(call: Call): unknown {
  const { world, caller, node, params } = call;
  const vmid = params.vmid();
  refuseSkiplock(call);
  if (isPaused(world.guests.copy(node, vmid))) throw new ApiError(500, 'VM is paused - cannot shutdown');
  const patience = { seconds: params.integer('timeout'), force: params.flag('forceStop') };
  return spawnShutdown(world, { node, vmid, owner: caller.id, kind: 'qemu' }, patience).upid;
}

function reboot({ world, caller, node, params }: Call): unknown {
  const vmid = params.vmid();
  if (world.guests.copy(node, vmid) === undefined) throw new ApiError(500, `VM ${vmid} not running`);
  const patience = { seconds: params.integer('timeout') };
  return spawnReboot(world, { node, vmid, owner: caller.id }, patience).upid;
}

/** Starts a short task that changes a guest's state while its QEMU process keeps running. */
function atOnce(call: Call, type: string, work: (vmid: number) => void): string {
  const { world, caller, node, params } = call;
  const vmid = params.vmid();
  refuseSkiplock(call);
  if (world.guests.copy(node, vmid) === undefined) throw new ApiError(500, `VM ${vmid} not running`);
  return world.tasks.spawn(node, type, String(vmid), caller.id, async (worker) => {
    await worker.sleep(200);
    work(vmid);
  }).upid;
}

function reset(call: Call): unknown {
  const { world, caller, node } = call;
  return atOnce(call, 'qmreset', (vmid) => world.guests.reset(node, vmid, caller.id));
}

function suspend(call: Call): unknown {
  const { world, caller, node, params } = call;
  if (params.flag('todisk')) return hibernate(call);
  return atOnce(call, 'qmpause', (vmid) =>
    world.guests.setState(node, vmid, 'paused', `paused by ${caller.id}`),
  );
}

function hibernate(call: Call): unknown {
  const { world, caller, node, params } = call;
  const vmid = params.vmid();
  demandOf(call, vmid)('VM.Config.Disk');
  return world.tasks.spawn(node, 'qmsuspend', String(vmid), caller.id, (worker) =>
    world.locks.under(worker, node, vmid, () => saveState(world, worker, { node, vmid }, caller.id)),
  ).upid;
}

function resume(call: Call): unknown {
  const { world, caller, node, params } = call;
  const vmid = params.vmid();
  // A hibernated VM is started instead (Proxmox's source).
  if (world.guests.config(node, vmid, 'qemu').config.values.get('lock') === 'suspended')
    return world.tasks.spawn(node, 'qmresume', String(vmid), caller.id, (worker) =>
      vms.start(world, worker, { node, vmid }, caller.id),
    ).upid;
  return atOnce(call, 'qmresume', () =>
    world.guests.setState(node, vmid, 'running', `resumed by ${caller.id}`),
  );
}

function create({ world, caller, node, params }: Call): unknown {
  if (!params.has('archive')) {
    const made = checkNewVm(world, caller, node, params);
    return world.tasks.spawn(node, 'qmcreate', String(made.vmid), caller.id, (worker) =>
      runNewVm(world, worker, made),
    ).upid;
  }
  const request = checkRestoreVm(world, caller, node, params);
  return world.tasks.spawn(node, 'qmrestore', String(request.vmid), caller.id, (worker) =>
    runRestoreVm(world, worker, caller, request),
  ).upid;
}

function destroy(call: Call): unknown {
  const { world, caller, node, params } = call;
  const vmid = params.vmid();
  refuseSkiplock(call);
  demandDestroyable(call, 'qemu');
  if (world.guests.copy(node, vmid) !== undefined)
    throw new ApiError(500, `VM ${vmid} is running - destroy failed`);
  return world.tasks.spawn(node, 'qmdestroy', String(vmid), caller.id, (worker) =>
    world.locks.under(worker, node, vmid, () => runDestroy(call, worker, 'qemu')),
  ).upid;
}
