/**
 * Builds the entry for a rehearsal's own guest: a container that is restored from somebody's backup, or a new virtual machine.
 * It is cut off from the network and has MAC addresses of its own, so it is nobody's copy. Otherwise it is failed over like any
 * other. Pure.
 */
import type { ProtectedGuest, Target } from '../../../model/inventory/inventory.ts';
import type { ProbeSpec } from '../../../model/inventory/probe.ts';
import { REHEARSAL_GUEST_NAME } from '../../../model/rehearsal.ts';

/** The container's check: it is well when it runs. The rehearsal itself gives the answer. */
export const RUNNING_CHECK: ProbeSpec = {
  kind: 'exec',
  label: 'status',
  path: '',
  args: [],
  timeoutMs: 10_000,
  attempts: 1,
};
const INTERVAL_MS = 10_000;
const DAY_MS = 86_400_000;

/** `like`: the entry of the container whose backup is used, as for a test restore, or that of a virtual machine. */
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
    // The rehearsal shuts the node down on purpose, but this container has to treat that as a death.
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
      Object.entries(like.elsewhere).flatMap(([name, there]) =>
        nodes.some((target) => target.cluster === name) ? [[name, { ...there, vmids }]] : [],
      ),
    ),
    hooks: { before: [], after: [] },
  };
}

/** Makes network cards like those in the backup, on the same bridges, but with their links down and without the addresses. */
export function rehearsalNets(nets: Readonly<Record<string, string>>): Record<string, string> {
  const keptOptions = /^(name|bridge|tag|type)=/;
  return Object.fromEntries(
    Object.entries(nets).map(([key, value]) => [
      key,
      [...value.split(',').filter((part) => keptOptions.test(part)), 'link_down=1'].join(','),
    ]),
  );
}

/** Makes such a card for a new virtual machine, on the bridge of another one's first (`virtio=BC:24:11:00:02:01,bridge=vmbr0`). */
export function rehearsalVmNets(nets: Readonly<Record<string, string>>): Record<string, string> {
  const [like = 'link_down=1'] = Object.values(rehearsalNets(nets));
  return { net0: `virtio,${like}` };
}
