/** Steps that the sequences share in which ProxWarden is installed on the nodes. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { resolve } from 'node:path';
import { sh, shellQuote } from '../../lib/system/sh.ts';
import type { Result } from './driver.ts';
import type { RunOptions } from './proxwarden.ts';
import { MARK } from './reset.ts';
import type { Context } from './sequence.ts';

const PACKAGE = '/root/proxwarden.deb';
/** The inventory and the state go first, so that nothing in them can block the removal. */
export const PURGE = `systemctl disable --now proxwarden.timer; systemctl kill -s KILL proxwarden; systemctl stop proxwarden
rm -rf /etc/pve/proxwarden /etc/pve/priv/proxwarden
rm -rf /etc/proxwarden /var/lib/proxwarden /etc/systemd/system/proxwarden.* ${PACKAGE}
systemctl daemon-reload; systemctl reset-failed proxwarden; dpkg -P proxwarden`;
/** Fails if the `node` on the PATH is not from a package. */
const DESCRIBE_NODE_JS = `package=$(dpkg -S "$(realpath "$(command -v node)")") &&
echo "$(node -v) (package $(dpkg-query -Wf '\${Package} \${Version}' "\${package%%:*}"))"`;

/** Builds the Debian package, and installs it with apt on these real nodes until the sequence ends. */
export async function installDeb(t: Context, hosts: readonly string[]): Promise<void> {
  const { cluster, defer } = t;
  const { directory, log } = t.proxwarden.terminal;
  const $ = sh({
    env: {
      PATH: process.env['PATH'] ?? '',
      HOME: process.env['HOME'] ?? '',
      DPKG_DEB_COMPRESSOR_LEVEL: '0',
      // The suite's machine then needs no git.
      SOURCE_DATE_EPOCH: String(Math.floor(Date.now() / 1000)),
    },
    timeoutMs: 600_000,
  });
  const built = await $`sh ${resolve('scripts/package/deb.sh')} ${directory}`;
  assert.equal(built.failure, null);
  const since = Math.floor(t.now() / 1000);
  for (const node of hosts) {
    const root = (command: string): Promise<string> => cluster.root(node, command, () => undefined);
    await root(PURGE);
    defer(async () => {
      log(await root(`journalctl -u proxwarden -o short --no-hostname --since @${since}`));
      await root(PURGE);
    });
    await cluster.upload(node, built.stdout.trim(), PACKAGE);
    log(await root(`apt-get install -y ${PACKAGE} 2>&1`));
    t.reportNodeJs(`${await root(DESCRIBE_NODE_JS)} on ${node}`);
  }
  // This runs before the steps above are undone.
  defer(() => cluster.untilOnline());
}

/** Runs the command that is installed on a node, and asserts its exit code. */
export async function run(
  { cluster }: Context,
  node: string,
  line: string,
  { exit = 0, answers }: RunOptions = {},
): Promise<Result> {
  const result = await cluster.startOn(node, line.split(' '), answers).ended;
  if (exit !== 'any') assert.equal(result.code, exit, `proxwarden ${line} on ${node}:\n${result.output}`);
  return result;
}

/** In place of the owner, who accepts the host key and enters the password. A reset removes the key. */
export async function allowSsh({ cluster, site }: Context, from: string, to: string): Promise<void> {
  const address = site.nodes.find(({ name }) => name === to)?.address ?? '';
  const accept = `ssh-keygen -R ${address} >/dev/null; ssh-keyscan ${address} >>/root/.ssh/known_hosts`;
  const key = await cluster.root(from, `${accept}; cut -d' ' -f1,2 /root/.ssh/id_rsa.pub`, () => undefined);
  await cluster.root(
    to,
    `echo ${shellQuote(`${key} ${MARK}`)} >>/etc/pve/priv/authorized_keys`,
    () => undefined,
  );
}

/** Makes the devices, which listen on loopback, available at this machine's address. Returns their URL there. */
export async function exposeDevices({ cluster, defer, nodes, proxwarden }: Context): Promise<string> {
  const [address = ''] = (await cluster.root(nodes[0], 'echo $SSH_CLIENT', () => undefined)).split(' ');
  const { hostname, port } = new URL(proxwarden.ntfyUrl);
  const sockets = new Set<Socket>();
  const server = createServer((outer) => {
    const inner = connect(Number(port), hostname);
    sockets.add(outer.on('close', () => sockets.delete(outer) && inner.destroy()));
    // A node that loses power leaves broken connections.
    for (const socket of [outer, inner]) socket.on('error', () => outer.destroy());
    outer.pipe(inner).pipe(outer);
  });
  await once(server.listen(0, address), 'listening');
  defer(async () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const listening = server.address();
  return `http://${address}:${typeof listening === 'object' ? listening?.port : ''}`;
}
