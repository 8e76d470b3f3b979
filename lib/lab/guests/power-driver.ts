import { bridgesOn } from '../api/network.ts';
import { TaskFailure } from '../tasks.ts';
import type { Worker } from '../tasks.ts';
import type { World } from '../world.ts';
import { netKeys, parseProperties, type GuestConfig } from './config.ts';

export interface Place {
  readonly node: string;
  readonly vmid: number;
}

/**
 * `seconds`: how long to wait for the shutdown before the guest is stopped, unless `force` is false. The default
 * depends on the guest's kind.
 */
export interface ShutdownTimeout {
  readonly seconds?: number | undefined;
  readonly force?: boolean;
}

export interface Stop extends Place {
  /** Selects, by owner, the running shutdown tasks that the stop aborts first. Default: none. */
  readonly overrules?: ((owner: string) => boolean) | undefined;
}

/** Starts and stops guests of one kind inside a worker. Each function rejects with TaskFailure. */
export interface PowerDriver {
  start(world: World, worker: Worker, place: Place, who: string): Promise<void>;
  stop(world: World, worker: Worker, place: Stop, who: string): Promise<void>;
  shutdown(world: World, worker: Worker, place: Place, who: string, patience: ShutdownTimeout): Promise<void>;
}

/** Aborts the guest's running shutdown tasks that a stop overrules. */
export function endShutdowns(
  { tasks }: World,
  worker: Worker,
  { node, vmid, overrules }: Stop,
  type: 'qmshutdown' | 'vzshutdown',
): void {
  const ended = tasks.running(node, type, vmid).filter(({ owner }) => overrules?.(owner) === true);
  for (const task of ended) tasks.abort(task);
  if (ended.length > 0) worker.log(`overruled ${type} tasks: ${ended.map(({ upid }) => upid).join(', ')}`);
}

/** Fails the task if a network interface needs a bridge that the node does not have. */
export function demandBridgesHere(world: World, node: string, config: GuestConfig): void {
  for (const key of netKeys(config)) {
    const bridge = parseProperties(config.values.get(key) ?? '').get('bridge');
    if (bridge !== undefined && !bridgesOn(world, node).some(({ name }) => name === bridge))
      throw new TaskFailure(`bridge '${bridge}' does not exist`);
  }
}
