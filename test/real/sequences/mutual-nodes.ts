/** The two machines of a mutual pair, as their owner uses them: the package, the inventory files and the printed commands. */

import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import * as z from 'zod';
import type { Cluster } from '../cluster.ts';
import { allowSsh, exposeDevices, installDeb } from '../on-nodes.ts';
import type { Context } from '../sequence.ts';

export interface Machines {
  /** The address at which the nodes reach the suite's plugs and its notification receiver. */
  readonly devicesUrl: string;
  readonly initFlags: readonly string[];
  /** Changes the inventory file of a cluster, on the node that ran `init`. */
  edit(cluster: string, change: (text: string) => string): Promise<void>;
  /** Runs the command that `init` has printed for the second node. */
  join(command: string): Promise<void>;
}

/** The datastore, user and prune job in the commands that `init` prints. */
const SERVER_NAME = 'proxwarden';
const REMOVE = `if grep -qsx 'datastore: ${SERVER_NAME}' /etc/proxmox-backup/datastore.cfg; then
  proxmox-backup-manager user remove ${SERVER_NAME}@pbs
  proxmox-backup-manager datastore remove ${SERVER_NAME} --destroy-data true
fi`;

const Storage = z.object({
  storage: z.string(),
  content: z.string().default('backup'),
  shared: z.coerce.boolean().optional(),
  disable: z.coerce.boolean().optional(),
  datastore: z.string().optional(),
});

/** Installs the Debian package on both nodes, and hides their backup storages until the sequence ends. */
export async function realMachines(t: Context): Promise<Machines> {
  const { cluster, defer, nodes, proxwarden } = t;
  const [first, second] = nodes;
  const root = (node: string, command: string): Promise<string> =>
    cluster.root(node, command, () => undefined);
  await Promise.all(
    cluster.parts().map(async (part) => {
      const node = part.nodes[0]?.name ?? '';
      await root(node, 'proxmox-backup-manager version');
      await removeDatastore(part, node);
      defer(() => removeDatastore(part, node));
      await hideBackupStorages(t, part);
      await allowSsh(t, node, node === first ? second : first);
    }),
  );
  await installDeb(t, nodes);
  return {
    devicesUrl: await exposeDevices(t),
    initFlags: [],
    async edit(name, change) {
      const file = `/etc/proxwarden/inventory/${name}.yaml`;
      const local = join(proxwarden.terminal.directory, basename(file));
      writeFileSync(local, change(`${await root(first, `cat ${file}`)}\n`));
      await cluster.upload(first, local, `${file}.new`);
      await root(first, `mv ${file}.new ${file}`);
    },
    join: async (command) => proxwarden.terminal.log(await root(second, command)),
  };
}

async function removeDatastore(part: Cluster, node: string): Promise<void> {
  for (const { storage, datastore } of await part.get('/storage', z.array(Storage)))
    if (datastore === SERVER_NAME) await part.call('DELETE', `/storage/${storage}`);
  await part.root(node, REMOVE, () => undefined);
}

/** Two machines and nothing else: `init` would prefer a NAS. */
async function hideBackupStorages({ defer }: Context, part: Cluster): Promise<void> {
  for (const { storage, content, shared, disable } of await part.get('/storage', z.array(Storage))) {
    const others = content
      .split(',')
      .filter((type) => type !== 'backup')
      .join();
    if (shared !== true || disable === true || others === content) continue;
    await part.call('PUT', `/storage/${storage}`, others === '' ? { disable: 1 } : { content: others });
    defer(() => part.call('PUT', `/storage/${storage}`, { disable: 0, content }));
  }
}

/** In the lab both instances read one inventory, and a loop stands in for their timers. */
export function labMachines({ cluster, defer, nodes, proxwarden, sleep }: Context): Machines {
  let state: 'new' | 'running' | 'ended' = 'new';
  defer(async () => (state = 'ended'));
  const timer = async (node: string): Promise<void> => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the end of the sequence changes it
    for (; state === 'running'; await sleep(15))
      await cluster.startOn(node, ['check-and-failover', '--detach']).ended;
  };
  return {
    devicesUrl: new URL(proxwarden.ntfyUrl).origin,
    initFlags: ['--token-file', proxwarden.tokenFile],
    async edit(name, change) {
      const file = join(proxwarden.inventoryDirectory, `${name}.yaml`);
      writeFileSync(file, change(readFileSync(file, 'utf8')));
    },
    async join() {
      if (state !== 'new') return;
      state = 'running';
      for (const node of nodes) void timer(node);
    },
  };
}
