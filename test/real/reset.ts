/** Makes sure that a real cluster is a throwaway one, and removes what sequences have left in it. */

import * as z from 'zod';
import { frequentStorageOf } from '../../lib/model/cluster/frequent-storage.ts';
import { DRILL_POOL } from '../../lib/model/cluster/roles.ts';
import { isDrillVmid } from '../../lib/model/copies/drill.ts';
import { InputError } from '../../lib/util/errors.ts';
import type { Cluster } from './cluster.ts';
import { storagesOf } from './combination.ts';
import type { Driver } from './driver.ts';
import { FIRST_VMID } from './guest.ts';
import { until } from './wait.ts';
import { REMOVE_RECORDER } from './watch.ts';

/** The comment of the suite's ssh key, and the pool that exists while the suite may have left something in the cluster. */
export const MARK = 'acceptance-suite';
const USER = 'proxwarden@pve';

/** A vmid of the suite's guests, of their copies, or of a test restore. */
function isOwn(vmid: number): boolean {
  const original = vmid % 1_000_000;
  return isDrillVmid(vmid) || (original >= FIRST_VMID && original < FIRST_VMID + 99);
}

/** Whether ProxWarden or a sequence has created this backup job. */
export function isOwnJob(id: string): boolean {
  return /^(proxwarden|suite-)/.test(id);
}

const Volume = z.object({
  volid: z.string(),
  vmid: z.coerce.number().optional(),
  protected: z.coerce.boolean().optional(),
});

async function ownVolumes(
  cluster: Cluster,
  node: string,
  storage: string,
): Promise<z.infer<typeof Volume>[]> {
  const volumes = await cluster.get(`/nodes/${node}/storage/${storage}/content`, z.array(Volume));
  return volumes.filter(({ vmid }) => vmid !== undefined && isOwn(vmid));
}

function places({ nodes }: Cluster, storages: readonly string[]): { node: string; storage: string }[] {
  return nodes.flatMap(({ name }) => storages.map((id) => ({ node: name, storage: id })));
}

/** The existing storage entries of five-minute jobs. */
async function frequentStorages({ site }: Driver, cluster: Cluster): Promise<string[]> {
  const types = await cluster.storageTypes();
  return storagesOf(site)
    .map(frequentStorageOf)
    .filter((id) => types.has(id));
}

/** Marks the cluster as the suite's. Throws InputError if it differs from the config or holds anything that a reset could harm. */
export async function claim(driver: Driver, cluster: Cluster): Promise<void> {
  const { nodes, storage, topology } = driver.site;
  const isClaimed = (await cluster.column('/pools', 'poolid')).includes(MARK);
  const problems = (await cluster.guests())
    .filter(({ vmid }) => !isClaimed || !isOwn(vmid))
    .map(({ vmid, node }) => `the suite did not create guest ${vmid} on ${node}`);
  const types = await cluster.storageTypes();
  const missing = storagesOf(driver.site).filter((id) => !types.has(id));
  problems.push(...missing.map((id) => `the storage ${id} does not exist`));
  if (!isClaimed && missing.length === 0) {
    if ((await cluster.column('/access/users', 'userid')).includes(USER))
      problems.push(`the user ${USER} exists`);
    for (const id of await frequentStorages(driver, cluster)) problems.push(`the storage ${id} exists`);
    for (const place of places(cluster, storagesOf(driver.site)))
      for (const { volid } of await ownVolumes(cluster, place.node, place.storage))
        problems.push(`${volid} has a vmid that the suite uses`);
  }
  // ProxWarden contacts the nodes and storage servers that the cluster names.
  const known = new Set([...nodes.map(({ address }) => address), ...(storage.servers ?? [])]);
  const named = [await cluster.column('/cluster/status', 'ip'), await cluster.column('/storage', 'server')];
  for (const address of named.flat())
    if (!known.has(address)) problems.push(`the cluster uses ${address}, which is not in the config`);
  if ((await cluster.column('/cluster/status', 'type')).includes('cluster') === (topology === 'standalone'))
    problems.push(`the nodes do not match the topology ${topology}`);
  const device = await cluster.get('/cluster/config/qdevice', z.record(z.string(), z.unknown()));
  if (Object.keys(device).length > 0 !== (topology === 'two-qdevice'))
    problems.push(`the cluster's QDevice does not match the topology ${topology}`);
  if (problems.length > 0)
    throw new InputError(`the suite refuses this cluster:\n  ${[...new Set(problems)].join('\n  ')}`);
  if (!isClaimed) await cluster.call('POST', '/pools', { poolid: MARK });
}

/** Removes everything from a claimed cluster whose nodes are online, and finally the claim. */
export async function reset(driver: Driver, cluster: Cluster): Promise<void> {
  const remove = async (path: string, key: string, isWanted: (id: string) => boolean): Promise<void> => {
    for (const id of (await cluster.column(path, key)).filter(isWanted))
      await cluster.call('DELETE', `${path}/${id}`);
  };
  await remove('/cluster/ha/resources', 'sid', (sid) => isOwn(Number(sid.split(':')[1])));
  await remove('/cluster/backup', 'id', isOwnJob);
  await Promise.all(cluster.nodes.map(({ name }) => clearNode(driver, cluster, name)));
  const frequent = await frequentStorages(driver, cluster);
  for (const { node, storage } of places(cluster, [...storagesOf(driver.site), ...frequent]))
    for (const volume of await ownVolumes(cluster, node, storage)) {
      const path = `/nodes/${node}/storage/${storage}/content/${encodeURIComponent(volume.volid)}`;
      if (volume.protected === true) await cluster.call('PUT', path, { protected: 0 });
      await cluster.call('DELETE', path);
    }
  await remove('/storage', 'storage', (id) => frequent.includes(id));
  await remove('/access/users', 'userid', (id) => id === USER);
  await remove('/access/roles', 'roleid', (id) => id.startsWith('ProxWarden'));
  const keys = '/etc/pve/priv/authorized_keys';
  const forget = `rm -rf /etc/pve/proxwarden; others=$(grep -v ' ${MARK}$' ${keys}); echo "$others" >${keys}`;
  await cluster.root(cluster.nodes[0]?.name ?? '', forget, () => undefined);
  await remove('/pools', 'poolid', (id) => id === DRILL_POOL);
  await remove('/pools', 'poolid', (id) => id === MARK);
}

async function clearNode(driver: Driver, cluster: Cluster, node: string): Promise<void> {
  const root = (command: string): Promise<string> => cluster.root(node, command, () => undefined);
  const active = `/nodes/${node}/tasks?source=active`;
  await until(driver, `the tasks of ${node} end`, async () =>
    (await cluster.column(active, 'type')).every((type) => !/^(vz|qm|img)/.test(type)),
  );
  const running = driver.observer.running().filter((copy) => copy.node === node);
  const configured = (await cluster.guests()).filter((guest) => guest.node === node);
  for (const vmid of new Set([...running, ...configured].map((one) => one.vmid).filter(isOwn)))
    // Proxmox VE refuses to destroy locked and half-restored guests. The disks are deleted afterwards.
    await root(
      `lxc-stop -k -n ${vmid}; while systemctl -q is-active pve-container@${vmid}; do sleep 0.2; done; ` +
        `while pkill -KILL -F /run/qemu-server/${vmid}.pid -f ' -id ${vmid} '; do sleep 0.2; done; ` +
        `rm -f /etc/pve/nodes/${node}/{lxc,qemu-server}/${vmid}.conf /etc/pve/firewall/${vmid}.fw`,
    );
  await cluster.call('PUT', `/nodes/${node}/config`, { delete: 'startall-onboot-delay' });
  // An HA entry leaves the watchdog armed for ten minutes, which would reset the node in a later sequence.
  await root(
    `${REMOVE_RECORDER}; rm -f /etc/systemd/system/pve-guests.service.d/*proxwarden*; systemctl daemon-reload; ` +
      `if grep -q '"state": *"active"' /etc/pve/nodes/${node}/lrm_status; then systemctl restart pve-ha-lrm; fi`,
  );
}
