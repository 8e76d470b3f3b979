/** Lists what a failover depends on, besides the cluster's nodes. Pure. */

import { isIP } from 'node:net';
import type { FenceConfig } from '../../../../model/inventory/fence.ts';
import type { Inventory } from '../../../../model/inventory/inventory.ts';
import { hostOfChannel } from '../../../../model/inventory/notify-host.ts';
import { mainTargets } from '../../../../model/inventory/notify.ts';
import { probeHost } from '../../../../model/inventory/probe.ts';
import { getOwn } from '../../../../util/lists.ts';
import { hostIn } from '../../../../util/url.ts';
import type { ClusterFacts } from '../facts.ts';

export interface Dependency {
  readonly kind:
    | 'host'
    | 'qdevice'
    | 'endpoint'
    | 'fence'
    | 'storage'
    | 'share'
    | 'canary'
    | 'check'
    | 'notification';
  /** Null: the dependency belongs to no cluster. */
  readonly cluster: string | null;
  /**
   * The endpoint's URL, the fenced node, the storage or share, the canary's label, the checked guest or the
   * notification target; otherwise empty.
   */
  readonly name: string;
  /** The host name or address; empty: the ProxWarden host, or a host that the inventory does not show. */
  readonly host: string;
  /** The host is part of a secret URL or only assumed, and is never printed. */
  readonly isSecret?: boolean;
}

/** In the order in which a failover needs them. */
export function dependenciesOf(
  inventory: Inventory,
  clusters: Readonly<Record<string, ClusterFacts>>,
  secretHosts: Readonly<Record<string, string>> = {},
): Dependency[] {
  const ofClusters = Object.entries(clusters).flatMap(([cluster, { qdevice, storages }]) => {
    const { endpoints = [], nodes = {}, canaries = [] } = inventory.clusters[cluster] ?? {};
    const entry = (kind: Dependency['kind'], name: string, host: string | undefined): Dependency[] =>
      host === undefined || host === '' ? [] : [{ kind, cluster, name, host }];
    const shares = Object.values(inventory.guests).flatMap((guest) =>
      guest.cluster === cluster ? Object.values(guest.failover.shares ?? {}) : [],
    );
    const qnetd = qdevice === null || qdevice === 'unread' ? '' : qdevice.host.replace(/:\d+$|[[\]]/g, '');
    return [
      ...entry('qdevice', '', qnetd),
      ...endpoints.flatMap((url) => entry('endpoint', url, hostIn(url))),
      ...Object.entries(nodes).flatMap(([node, { fence }]) =>
        [...new Set(fence.flatMap(hostsOfFence))].flatMap((host) => entry('fence', node, host)),
      ),
      ...(storages ?? []).flatMap(({ storage, location }) => entry('storage', storage, location?.server)),
      ...[...new Set(shares)].flatMap((share) => entry('share', share, serverOfShare(share))),
      ...canaries.flatMap((spec) => entry('canary', spec.label, probeHost(spec))),
    ];
  });
  return [
    { kind: 'host', cluster: null, name: '', host: '' },
    ...ofClusters,
    ...Object.values(inventory.guests).flatMap(({ name, cluster, mode, checks }) =>
      [...new Set(checks.map(probeHost))]
        .filter((host) => mode !== 'off' && host !== '' && isIP(host) === 0)
        .map((host): Dependency => ({ kind: 'check', cluster, name, host })),
    ),
    ...mainTargets(inventory.notify.to).map(({ name, via }): Dependency => ({
      kind: 'notification',
      cluster: null,
      name,
      host: getOwn(secretHosts, name) ?? hostOfChannel(via) ?? '',
      isSecret: Object.hasOwn(secretHosts, name) || via.kind === 'proxmox',
    })),
  ];
}

/** The host in `nas:/export`, `me@nas:/home` or `//nas/media`. */
function serverOfShare(share: string): string | undefined {
  const [, cifs, other] = /^(?:\/\/([^/]+)|(?:[^@/]+@)?\[?([\w.:-]+?)\]?:\/)/.exec(share) ?? [];
  return cifs ?? other;
}

export function hostsOfFence(fence: FenceConfig): string[] {
  switch (fence.driver) {
    case 'all':
      return fence.of.flatMap((config) => hostsOfFence(config));
    case 'http':
      return [hostIn(fence.off.url), hostIn(fence.status.url)];
    case 'redfish':
      return [hostIn(fence.url)];
    case 'agent':
      return [fence.options['ip'] ?? ''];
    case 'ha-watchdog':
    case 'pve':
    case 'ssh':
    case 'manual':
      return [];
  }
}
