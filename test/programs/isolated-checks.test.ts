/** Checks a test restore from inside its network. Runs the real script, with network namespaces in place of node and guest. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { isolatedCheckFailure, toIsolatedCheck } from '../../lib/features/drill/decide/isolated-checks.ts';
import type { ProbeSpec } from '../../lib/model/inventory/probe.ts';
import { scriptOf } from '../../lib/shell/scripts.ts';
import { scratchFolder } from '../scratch.ts';

const SKIP =
  spawnSync('unshare', ['-n', 'ip', 'link', 'add', 'veth0', 'type', 'veth', 'peer', 'name', 'eth0'])
    .status === 0
    ? false
    : 'no network namespaces here';
const COMMON = { label: 'check', timeoutMs: 1000, attempts: 1 } as const;
const IP = '10.9.0.101';

/** The servers in the copy: a web server, and a name server that knows one name. They exit after 20 s. */
const SERVERS = `
require('node:http').createServer((q, a) => {
  a.statusCode = q.url === '/broken' ? 500 : 200;
  a.end('hello from ' + q.headers.host);
}).listen(8080, '0.0.0.0');
const dns = require('node:dgram').createSocket('udp4');
dns.on('message', (m, { port, address }) => {
  const known = m.includes('known');
  const head = Buffer.from([m[0], m[1], 0x81, known ? 0x80 : 0x83, 0, 1, 0, known ? 1 : 0, 0, 0, 0, 0]);
  dns.send(Buffer.concat([head, m.subarray(12)]), port, address);
});
dns.bind(5353, '0.0.0.0');
setTimeout(() => process.exit(), 20000);
`;

/** Sets up the node: a veth to the copy that is down, as a restore with link_down leaves it. Then the script runs. */
const STAGE = `
dir=$1 bridged=$2
shift 2
ip link set lo up
unshare -n node -e "$SERVERS" & copy=$!
echo "$copy" >"$dir/pid"
until [ "$(readlink /proc/$copy/ns/net)" != "$(readlink /proc/$$/ns/net)" ]; do sleep 0.05; done
ip link add veth999000101i0 type veth peer name eth0 netns "$copy"
if [ "$bridged" = yes ]; then ip link add vmbr0 type bridge; ip link set veth999000101i0 master vmbr0; fi
ip addr add 10.9.0.1/24 dev lo
nsenter -t "$copy" -n sh -c 'ip link set lo up; ip addr add ${IP}/24 dev eth0; ip link set eth0 up'
until nsenter -t "$copy" -n ss -ltn | grep -q :8080; do sleep 0.05; done
sh -c "$@"
ip -o link show dev veth999000101i0
nsenter -t "$copy" -n sh -c 'perl -MIO::Socket::IP -e "IO::Socket::IP->new(PeerHost => q(10.9.0.1), PeerPort => 9, Timeout => 1)"; ip neigh show 10.9.0.1' 2>&1 | sed 's/^/neighbour: /'
kill "$copy"
`;

describe('a test restore of a container', { skip: SKIP }, () => {
  const dir = scratchFolder('ask-copy');
  writeFileSync(join(dir, 'lxc-info'), `#!/bin/sh\ncat ${dir}/pid\n`);
  chmodSync(join(dir, 'lxc-info'), 0o755);
  after(() => rmSync(dir, { recursive: true, force: true }));

  function ask(
    spec: ProbeSpec,
    { vmid = 999_000_101, bridged = 'no' } = {},
  ): { flaw: string | null; said: string } {
    const question = toIsolatedCheck(spec, [IP]);
    assert.ok(question?.ask);
    const [node = ''] = hostname().split('.');
    const script = scriptOf({ kind: 'ask-copy', vmid, ask: question.ask }, node, '/etc/pve');
    const run = spawnSync('unshare', ['-n', 'sh', '-c', STAGE, 'stage', dir, bridged, ...script], {
      encoding: 'utf8',
      timeout: 30_000,
      env: { PATH: `${dir}:${process.env['PATH'] ?? ''}`, SERVERS, LC_ALL: 'C' },
    });
    const [output = ''] = run.stdout.split('\n\nproxwarden: ended 0');
    return { flaw: isolatedCheckFailure(question, output), said: run.stdout + run.stderr };
  }
  const http = (path: string, body?: string): ProbeSpec => ({
    ...COMMON,
    kind: 'http',
    url: `http://${IP}:8080${path}`,
    method: 'GET',
    status: [[200, 399]],
    insecure: false,
    ...(body === undefined ? {} : { body }),
  });

  test('responds at its own address, on an isolated link', () => {
    const { flaw, said } = ask(http('/', `hello from ${IP}:8080`));
    assert.equal(flaw, null, said);
    assert.match(said, /veth999000101i0@.*LOWER_UP/);
    // The node has that address, but does not respond on it.
    assert.match(said, /neighbour: 10\.9\.0\.1 /);
    assert.doesNotMatch(said, /neighbour: .*lladdr/);
  });
  test('reports why a check failed', () => {
    assert.equal(ask(http('/broken')).flaw, 'status 500');
    assert.match(ask(http('/', 'bye')).flaw ?? '', /body does not contain "bye"/);
    assert.match(ask({ ...COMMON, kind: 'tcp', host: IP, port: 81 }).flaw ?? '', /refused/i);
  });
  test('resolves names', () => {
    const dns = { ...COMMON, kind: 'dns', server: IP, port: 5353, type: 'A' } as const;
    assert.equal(ask({ ...dns, name: 'known.example' }).flaw, null);
    assert.equal(ask({ ...dns, name: 'other.example' }).flaw, 'NXDOMAIN');
  });
  test('is not checked while on a bridge, and other containers are never checked', () => {
    assert.match(ask(http('/'), { bridged: 'yes' }).said, /is attached to a bridge\nproxwarden: not begun/);
    assert.match(ask(http('/'), { vmid: 101 }).said, /CT 101 is not a test copy\nproxwarden: not begun/);
  });
});
