/**
 * The `overrule-shutdown` parameter, which makes a stop abort running shutdown tasks first. For both kinds of guests.
 */

import { parameterError } from '../http.ts';
import type { Call } from '../route.ts';

/**
 * Selects the shutdown tasks that the stop aborts: the caller's own (measured on VMs) and, with Sys.Modify on the node,
 * all others (unmeasured). Throws for an HA-managed guest (Proxmox's source).
 */
export function overruledBy({ world, caller, node, params }: Call): ((owner: string) => boolean) | undefined {
  if (!params.flag('overrule-shutdown')) return undefined;
  const vmid = params.vmid();
  if (world.ha.managing(vmid) !== undefined && world.cfs.find(vmid) === node)
    throw parameterError({ 'overrule-shutdown': 'Not applicable for HA resources.' });
  return (owner) => owner === caller.id || caller.may(`/nodes/${node}`, 'Sys.Modify');
}
