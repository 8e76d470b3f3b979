/** Resource pools. */

import { guestResource } from '../../guests/view.ts';
import { ApiError } from '../http.ts';
import { splitList } from '../params.ts';
import type { Call, Route } from '../route.ts';
import { demandWritable } from './accounts.ts';

export const poolRoutes: readonly Route[] = [
  { endpoint: 'GET /pools', answer: listPools },
  { endpoint: 'POST /pools', answer: addPool },
  { endpoint: 'PUT /pools', answer: changePool },
  { endpoint: 'DELETE /pools/{poolid}', demands: ['/pool/{poolid}', 'Pool.Allocate'], answer: removePool },
];

function listPools({ world, caller, node, params }: Call): unknown {
  const id = params.text('poolid');
  if (id !== undefined) {
    caller.demand(`/pool/${id}`, 'Pool.Audit');
    if (!world.attached.hasPool(id)) throw new ApiError(500, `pool '${id}' does not exist`);
    const members = world.cfs.all().filter(({ vmid }) => world.attached.pools.get(vmid) === id);
    return [
      { poolid: id, members: members.map((member) => guestResource(world, node, member.node, member.vmid)) },
    ];
  }
  return world.attached
    .allPools()
    .filter((poolid) => caller.may(`/pool/${poolid}`, 'Pool.Audit'))
    .map((poolid) => ({ poolid }));
}

function addPool(call: Call): unknown {
  const { world, caller, params } = call;
  const id = params.must('poolid');
  caller.demand(`/pool/${id}`, 'Pool.Allocate');
  demandWritable(call, 'create pool');
  if (world.attached.hasPool(id)) throw new ApiError(500, `create pool failed: pool '${id}' already exists`);
  world.attached.named.add(id);
  return null;
}

function changePool(call: Call): unknown {
  const { world, caller, params } = call;
  const { pools } = world.attached;
  const id = params.must('poolid');
  const failed = (why: string): ApiError => new ApiError(500, `update pools failed: ${why}`);
  caller.demand(`/pool/${id}`, 'Pool.Allocate');
  demandWritable(call, 'update pools');
  if (!world.attached.hasPool(id)) throw failed(`pool '${id}' does not exist`);
  world.attached.named.add(id);
  for (const vmid of splitList(params.text('vms') ?? '').map(Number)) {
    caller.demand(`/vms/${vmid}`, 'Permissions.Modify', 'VM.Allocate');
    if (params.flag('delete')) {
      if (pools.get(vmid) !== id) throw failed(`VM ${vmid} is not a pool member`);
      pools.delete(vmid);
    } else if (pools.has(vmid)) throw failed(`VM ${vmid} belongs already to pool '${pools.get(vmid) ?? ''}'`);
    else pools.set(vmid, id);
  }
  return null;
}

function removePool(call: Call): unknown {
  const { attached } = call.world;
  const id = call.params.must('poolid');
  demandWritable(call, 'delete pool');
  if (!attached.hasPool(id)) throw new ApiError(500, `delete pool failed: pool '${id}' does not exist`);
  if ([...attached.pools.values()].includes(id))
    throw new ApiError(500, `delete pool failed: pool '${id}' is not empty`);
  attached.named.delete(id);
  return null;
}
