/** POST …/migrate, for both kinds of guests. */

import type { Kind } from '../../guests/kind.ts';
import { runMigration } from '../../guests/migrate.ts';
import { ApiError, parameterError } from '../http.ts';
import type { Call, Route } from '../route.ts';

export const migrateRoutes: readonly Route[] = (['lxc', 'qemu'] as const).map((kind) => ({
  endpoint: `POST /nodes/{node}/${kind}/{vmid}/migrate`,
  demands: ['/vms/{vmid}', 'VM.Migrate'],
  answer: (call) => migrate(call, kind),
}));

function migrate({ world, caller, node, params }: Call, kind: Kind): string {
  const vmid = params.vmid();
  const to = params.must('target');
  if (to === node) throw parameterError({ target: 'target is local node.' });
  world.nodes.demandQuorum(node);
  if (world.nodes.find(to) === undefined) throw new ApiError(500, `no such cluster node '${to}'`);
  const lock = world.guests.config(node, vmid, kind).config.values.get('lock');
  if (kind === 'qemu' && lock !== undefined) throw new ApiError(500, `VM is locked (${lock})`);
  if (kind === 'qemu' && world.guests.copy(node, vmid) !== undefined && !params.flag('online'))
    throw new ApiError(500, "can't migrate running VM without --online");
  if (world.ha.managing(vmid) !== undefined)
    throw new ApiError(501, 'the lab does not migrate guests of the HA manager');
  const migration = { kind, vmid, from: node, to, restart: params.flag('restart') };
  return world.tasks.spawn(
    node,
    kind === 'lxc' ? 'vzmigrate' : 'qmigrate',
    String(vmid),
    caller.id,
    (worker) => runMigration(world, worker, migration),
  ).upid;
}
