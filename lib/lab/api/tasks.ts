import type { Task } from '../tasks.ts';
import type { World } from '../world.ts';
import type { Caller } from './access/auth.ts';
import { Listing, denied, parameterError } from './http.ts';
import { splitList } from './params.ts';
import type { Call, Route } from './route.ts';

export const taskRoutes: readonly Route[] = [
  { endpoint: 'GET /nodes/{node}/tasks', answer: list },
  { endpoint: 'GET /nodes/{node}/tasks/{upid}/status', answer: status },
  { endpoint: 'GET /nodes/{node}/tasks/{upid}/log', answer: log },
  { endpoint: 'DELETE /nodes/{node}/tasks/{upid}', answer: stop },
];

/** A task as lists show it. */
export function taskEntry(task: Task, running: boolean): Record<string, unknown> {
  const [user = '', tokenid] = task.owner.split('!');
  return {
    upid: task.upid,
    node: task.node,
    pid: task.pid,
    starttime: task.starttime,
    type: task.type,
    id: task.id,
    user,
    ...(tokenid === undefined ? {} : { tokenid }),
    ...(running ? {} : { endtime: task.endtime, status: task.exitstatus }),
  };
}

/** The tasks that the caller may see, newest first: its own and, with Sys.Audit, those of others. */
export function visibleTasks(world: World, caller: Caller): Task[] {
  return world.tasks
    .list()
    .filter((task) => task.owner === caller.id || caller.may(`/nodes/${task.node}`, 'Sys.Audit'));
}

/** From power-on until the task list is corrected, which is about 5 s after the API is up (measured on 9.2). */
const STALE_LIST_MS = 14_000;

/** Right after a boot the list still shows interrupted tasks as running. Their own status is already correct. */
function isListedAsRunning({ tasks, nodes, core }: World, task: Task): boolean {
  return (
    tasks.isRunning(task) ||
    (tasks.wasLost(task) && core.since(nodes.get(task.node).bootedAt) < STALE_LIST_MS)
  );
}

function list({ world, caller, node, params }: Call): unknown {
  const source = params.text('source') ?? 'archive';
  const vmid = params.text('vmid');
  const type = params.text('typefilter');
  const since = params.integer('since');
  const until = params.integer('until');
  const user = params.text('userfilter');
  const states = params.has('statusfilter') ? splitList(params.must('statusfilter')) : null;
  const matching = visibleTasks(world, caller).filter((task) => {
    const running = isListedAsRunning(world, task);
    return (
      task.node === node &&
      (source === 'all' || (source === 'active') === running) &&
      (vmid === undefined || task.id === vmid) &&
      (type === undefined || task.type === type) &&
      (since === undefined || task.starttime >= since) &&
      (until === undefined || task.starttime <= until) &&
      (user === undefined || task.owner.includes(user)) &&
      (!params.flag('errors') || (!running && task.exitstatus !== 'OK')) &&
      (states === null || states.includes(stateOf(task, running)))
    );
  });
  const start = params.integer('start') ?? 0;
  const limit = params.integer('limit') ?? 50;
  const shown = matching.slice(start, start + limit).map((task) => {
    const running = isListedAsRunning(world, task);
    const entry = { ...taskEntry(task, running), pstart: task.pstart };
    return running ? { ...entry, status: 'RUNNING', saved: '0' } : entry;
  });
  // An empty list comes without a total.
  return matching.length === 0 ? [] : new Listing(shown, matching.length);
}

function stateOf(task: Task, running: boolean): string {
  if (running) return 'unknown';
  if (task.exitstatus === 'OK') return 'ok';
  return task.exitstatus?.startsWith('WARNINGS') === true ? 'warning' : 'error';
}

/** The task of a UPID, or null if it was not started on this node. Throws for a malformed UPID. */
function taskOf({ world, node, params }: Call): Task | null {
  const upid = params.must('upid');
  if (!/^UPID:[^:\s]+:[0-9A-Fa-f]{8}:[0-9A-Fa-f]{8,9}:[0-9A-Fa-f]{8}:[^:\s]+:[^:\s]*:[^:\s]+:$/.test(upid))
    throw parameterError({ upid: 'unable to parse worker upid' });
  return world.tasks.find(node, upid) ?? null;
}

function demandOwn({ caller, node, params }: Call, privilege: string): void {
  const owner = params.must('upid').split(':')[7] ?? '';
  if (owner !== caller.id && !caller.may(`/nodes/${node}`, privilege))
    throw denied(`/nodes/${node}`, privilege);
}

function status(call: Call): unknown {
  const task = taskOf(call);
  demandOwn(call, 'Sys.Audit');
  if (task === null) throw parameterError({ upid: 'no such task' });
  const running = call.world.tasks.isRunning(task) || call.world.storages.hung.isUnreaped(task);
  const { endtime: _endtime, status: _status, ...entry } = taskEntry(task, running);
  return {
    ...entry,
    pstart: task.pstart,
    ...(running ? { status: 'running' } : { status: 'stopped', exitstatus: task.exitstatus }),
  };
}

function log(call: Call): unknown {
  const task = taskOf(call);
  demandOwn(call, 'Sys.Audit');
  if (task === null) return new Listing({ n: 1, t: 'unable to open file - No such file or directory' }, 1);
  const start = call.params.integer('start') ?? 0;
  const limit = call.params.integer('limit') ?? 50;
  const lines = task.log.map((text, index) => ({ n: index + 1, t: text }));
  // limit=0 means all lines.
  const shown = limit === 0 ? lines.slice(start) : lines.slice(start, start + limit);
  return new Listing(shown, lines.length);
}

/**
 * How many times Proxmox checks, once per second, whether a stopped worker has exited before it kills the worker
 * (Proxmox's source; the first check is measured).
 */
const STOP_POLLS = 5;

async function stop(call: Call): Promise<unknown> {
  const task = taskOf(call);
  demandOwn(call, 'Sys.Modify');
  if (task !== null) await stopTask(call.world, task);
  return null;
}

export async function stopTask({ core, tasks }: World, task: Task): Promise<void> {
  tasks.abort(task);
  for (let looks = 0; looks < STOP_POLLS && tasks.isRunning(task); looks += 1) await core.sleep(1_000);
  tasks.kill(task);
}
