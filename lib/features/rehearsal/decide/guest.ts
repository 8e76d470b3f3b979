/**
 * Builds the entry for the rehearsal guest: a container restored from another guest's backup, or a new VM. It has no
 * network access and new MAC addresses, so it counts as no guest's copy. Otherwise it fails over like any other. Pure.
 */

import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import type { ProbeSpec } from '../../../model/inventory/probe.ts';
import { REHEARSAL_GUEST_NAME } from '../../../model/rehearsal.ts';
import { DAY_MS } from '../../../util/units.ts';

/** The rehearsal guest's check, which passes while it is running. The rehearsal itself evaluates it. */
export const RUNNING_CHECK: ProbeSpec = {
  kind: 'exec',
  label: 'status',
  path: '',
  args: [],
  timeoutMs: 10_000,
  attempts: 1,
};
const INTERVAL_MS = 10_000;

/** `like`: the entry of the container whose backup is used, as for a test restore, or that of a VM. */
export function rehearsalGuest(
  like: ProtectedGuest,
  {
    cluster,
    vmids: [vmid = 0, ...vmids],
    nodes,
  }: { readonly cluster: string; readonly vmids: readonly number[]; readonly nodes: readonly Target[] },
): ProtectedGuest {
  const { othersVmids: _, ...failover } = like.failover;
  return {
    ...like,
    name: REHEARSAL_GUEST_NAME,
    cluster,
    vmid,
    mode: 'protect',
    priority: 1,
    nodes,
    require: 'all',
    checks: [RUNNING_CHECK],
    intervalMs: INTERVAL_MS,
    // The rehearsal powers the node off on purpose, but this guest must treat that as a failure.
    rebootGraceMs: 0,
    cleanupMs: null,
    drill: null,
    standby: undefined,
    home: null,
    macs: [],
    backup: { ...like.backup, maxAgeMs: DAY_MS, requireVerified: false, keep: null },
    failover: {
      ...failover,
      auto: true,
      identity: 'new-vmid',
      restart: 0,
      vmids,
    },
    elsewhere: Object.fromEntries(
      Object.entries(like.elsewhere).flatMap(([name, remote]) =>
        nodes.some((target) => target.cluster === name) ? [[name, { ...remote, vmids }]] : [],
      ),
    ),
    hooks: { before: [], after: [] },
  };
}

/** Network interfaces like those in the backup, on the same bridges, but with links down and no addresses. */
export function rehearsalNets(nets: Readonly<Record<string, string>>): Record<string, string> {
  const keptOptions = /^(name|bridge|tag|type)=/;
  return Object.fromEntries(
    Object.entries(nets).map(([key, value]) => [
      key,
      [...value.split(',').filter((part) => keptOptions.test(part)), 'link_down=1'].join(','),
    ]),
  );
}

/** The same for a new VM, on the bridge of another VM's first interface (`virtio=BC:24:11:00:02:01,bridge=vmbr0`). */
export function rehearsalVmNets(nets: Readonly<Record<string, string>>): Record<string, string> {
  const [like = 'link_down=1'] = Object.values(rehearsalNets(nets));
  return { net0: `virtio,${like}` };
}
