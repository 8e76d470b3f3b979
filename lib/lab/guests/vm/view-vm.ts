/** A VM's entry in its node's list, and the additional fields of status/current. Measured on 9.2. */

import { majorOf } from '../../release.ts';
import type { World } from '../../world.ts';
import { parseConfig, parseProperties } from '../config.ts';
import { loadFigures } from '../load.ts';
import { guestFigures, NO_PRESSURE } from '../view.ts';
import { newestMachine, qemuOf } from './machine-types.ts';

/** An entry of …/qemu. */
export function vmStatus(world: World, node: string, vmid: number): Record<string, unknown> {
  const {
    cores,
    pid,
    tags,
    lock,
    template,
    maxswap: _maxswap,
    diskread: _read,
    diskwrite: _write,
    ...rest
  } = guestFigures(world, node, vmid);
  const { values } = parseConfig(world.cfs.read(node, vmid) ?? '');
  return {
    ...rest,
    ...(majorOf(world) < 9 ? {} : { memhost: rest.mem, ...(pid === undefined ? {} : NO_PRESSURE) }),
    cpus: cores,
    ...(values.has('serial0') ? { serial: 1 } : {}),
    ...(pid === undefined ? {} : { pid }),
    ...(tags === undefined ? {} : { tags }),
    ...(lock === undefined ? {} : { lock }),
    ...(template ? { template: 1 } : {}),
  };
}

/**
 * The additional fields of status/current. The status is `running` as long as a QEMU process exists; only `qmpstatus`
 * shows whether the guest is executing. `agent` means that an agent is configured, not that it responds.
 */
export function vmDetails(world: World, node: string, vmid: number): Record<string, unknown> {
  const { values } = parseConfig(world.cfs.read(node, vmid) ?? '');
  const copy = world.guests.copy(node, vmid);
  return {
    qmpstatus: copy?.state ?? 'stopped',
    ...(hasAgent(values) ? { agent: 1 } : {}),
    ...(values.has('vga') ? { clipboard: null } : {}),
    // A hung QEMU process cannot be queried for these fields.
    ...(copy === undefined || copy.hangs
      ? {}
      : {
          'running-machine': `${newestMachine(world, node)}+pve0`,
          'running-qemu': qemuOf(world, node),
          diskread: loadFigures(world, copy).read,
          diskwrite: loadFigures(world, copy).written,
          ...(copy.mac === null ? {} : { nics: { [`tap${vmid}i0`]: { netin: 70, netout: 516 } } }),
        }),
  };
}

/** Whether an agent is configured: `1`, `enabled=1`, `1,fstrim_cloned_disks=1` */
export function hasAgent(values: ReadonlyMap<string, string>): boolean {
  const agent = parseProperties(values.get('agent') ?? '0', 'enabled');
  return agent.get('enabled') === '1';
}
