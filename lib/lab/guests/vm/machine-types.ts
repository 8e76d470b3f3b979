/** The machine types that a node's QEMU supports. */

import { TaskFailure } from '../../tasks.ts';
import type { World } from '../../world.ts';

const QEMU = '10.2.2';
/** The oldest version that the lab's nodes support. */
const OLDEST = 6;

/** `10.2.2` */
export function qemuOf({ spec }: World, node: string): string {
  return spec.nodes.find(({ name }) => name === node)?.qemu ?? QEMU;
}

/** `pc-i440fx-10.2`: the default for a VM without a pinned machine version. */
export function newestMachine(world: World, node: string): string {
  return `pc-i440fx-${qemuOf(world, node).split('.').slice(0, 2).join('.')}`;
}

/** Fails the task if a VM's machine type is newer than the node's QEMU. */
export function demandMachine(world: World, node: string, value: string): void {
  const [, name = '', version = '0'] = /\b(pc-(?:i440fx|q35)-(\d+\.\d+))/.exec(value) ?? [];
  const qemu = qemuOf(world, node);
  if (order(version) > order(qemu))
    throw new TaskFailure(
      `Installed QEMU version '${qemu}' is too old to run machine type '${name}+pve0', please upgrade node '${node}'`,
    );
}

/** GET …/capabilities/qemu/machines, newest first (schema and source; unmeasured). QEMU has three versions a year. */
export function machinesOf(world: World, node: string): unknown {
  const newest = order(qemuOf(world, node));
  const majors = Array.from({ length: Math.floor(newest / 100) - OLDEST + 1 }, (_, index) => OLDEST + index);
  return majors
    .flatMap((major) => [0, 1, 2].map((minor) => `${major}.${minor}`))
    .filter((version) => order(version) <= newest)
    .toReversed()
    .flatMap((version) => ['i440fx', 'q35'].map((type) => ({ id: `pc-${type}-${version}`, type, version })));
}

function order(version: string): number {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major * 100 + minor;
}
