/**
 * Checks a test restore of a VM at its real address. Runs the real scripts, with network namespaces in place of
 * node and VM.
 */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { isolatedCheckFailure } from '../../lib/features/drill/decide/isolated-checks.ts';
import type { InGuestProbe } from '../../lib/model/runtime.ts';
import { adjacentAddress } from '../../lib/shell/check-vm-copy.ts';
import { scriptOf } from '../../lib/shell/scripts.ts';
import { scratchFolder } from '../scratch.ts';

/** Named namespaces need a private mount, so that nothing is left on this machine. */
const OWN = ['unshare', '-n', '-m', 'sh', '-c'] as const;
const [PROGRAM, ...OPTIONS] = OWN;
const TRIED =
  'mount -t tmpfs none /run && ip netns add one && ip link add veth0 type veth peer name eth0 netns one';
const SKIP = spawnSync(PROGRAM, [...OPTIONS, TRIED]).status === 0 ? false : 'no network namespaces here';
const IP = '10.9.0.201';
/** The address that the VM derives from its MAC address and the network's prefix. */
const IP6 = 'fd00:9::be24:11ff:fe00:201';
const VMID = 999_000_201;
const COMMON = { label: 'check', timeoutMs: 1000, attempts: 1 } as const;

/** Runs in the VM, and exits after 20 s. */
const SERVER = `
require('node:http').createServer((q, a) => a.end('hello ' + q.headers.host)).listen(8080, '::');
setTimeout(() => process.exit(), 20000);
`;

/**
 * Sets up the node: the VM's interface shares a bridge with another VM that has the same address. Then runs the scripts in
 * order. A fake `pvesh` stands in for the VM's monitor. When a VM stops, its interface disappears.
 */
const STAGE = `
dir=$1 how=$2
mount -t tmpfs none /run
ip link set lo up
ip netns add guest; ip netns add original
ip link add vmbr0 type bridge; ip link set vmbr0 up
ip link add tap${VMID}i0 type veth peer name eth0 netns guest
ip link add tap201i0 type veth peer name eth0 netns original
for one in tap${VMID}i0 tap201i0; do ip link set $one master vmbr0; ip link set $one up; done
ip -n original addr add ${IP}/24 dev eth0; ip -n original addr add ${IP6}/64 dev eth0; ip -n original link set eth0 up
ip -n guest link set lo up
ip -n guest link set eth0 address bc:24:11:00:02:01
echo 1 >/proc/sys/net/ipv6/conf/tap${VMID}i0/disable_ipv6
if [ "$how" = static ]; then
  ip -n guest addr add ${IP}/24 dev eth0
  ip -n guest addr add ${IP6}/64 dev eth0
fi
ip netns exec guest node -e "$SERVER" & server=$!
cat >"$dir/lease" <<'END'
#!/bin/sh
[ "$1" != bound ] || ip addr add "$ip/$mask" dev "$interface"
END
chmod +x "$dir/lease"
cat >"$dir/pvesh" <<END
#!/bin/sh
echo "pvesh \\$*" >>"$dir/monitor"
! ip link show tap${VMID}i0 >/dev/null 2>&1 || echo 'on the bridge' >>"$dir/monitor"
if [ "$how" = deaf ]; then echo "ERROR: VM ${VMID} qmp command 'human-monitor-command' failed - got timeout"; exit 0; fi
ip -n guest link set eth0 up
if [ "$how" = dhcp ]; then ip netns exec guest busybox udhcpc -i eth0 -s "$dir/lease" -n -q -t 10 -T 1 >/dev/null 2>&1 & fi
END
chmod +x "$dir/pvesh"
until ip netns exec guest ss -ltn | grep -q :8080; do sleep 0.05; done
asked() {
  for try in 1 2 3 4 5; do said=$(sh -c "$1" asked); case $said in open*) break ;; esac; done
  echo "$said"
}
asked "$ASK"
asked "$ASK6"
sh -c "$FORGET" three
kill "$server"
ip -n pw${VMID} link del tap${VMID}i0
sh -c "$FORGET" four
ip netns list
`;

describe('a test restore of a VM', { skip: SKIP }, () => {
  const dir = scratchFolder('ask-vm');
  const [node = ''] = hostname().split('.');
  after(() => rmSync(dir, { recursive: true, force: true }));
  const configs = join(dir, 'nodes', node, 'qemu-server');
  mkdirSync(configs, { recursive: true });
  writeFileSync(join(configs, `${VMID}.conf`), '');

  function play(how: 'static' | 'dhcp' | 'deaf', addresses = [IP, IP6], vmid = VMID) {
    writeFileSync(join(dir, 'monitor'), '');
    const quoted = (words: readonly string[]): string =>
      ['sh', '-c', ...words].map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ');
    const send = Buffer.from('GET / HTTP/1.0\r\nHost: desk\r\n\r\n').toString('base64');
    const asking = (host: string): string => {
      const ask: InGuestProbe = { how: 'tcp', host, port: 8080, name: '', send };
      return quoted(scriptOf({ kind: 'ask-vm', vmid, addresses, ask }, node, dir));
    };
    const { stdout, stderr } = spawnSync(PROGRAM, [...OPTIONS, STAGE, 'stage', dir, how], {
      encoding: 'utf8',
      timeout: 60_000,
      env: {
        PATH: `${dir}:${process.env['PATH'] ?? ''}`,
        SERVER,
        LC_ALL: 'C',
        ASK: asking(addresses[0] ?? IP),
        ASK6: asking(IP6),
        FORGET: quoted(scriptOf({ kind: 'forget-vm', vmid }, node, dir)),
      },
    });
    const outputs = stdout.split(/^proxwarden: (?:ended 0|not begun)\n/m).map((one) => one.trim());
    return { outputs, monitor: readFileSync(join(dir, 'monitor'), 'utf8'), said: stdout + stderr };
  }

  const page = {
    ...COMMON,
    kind: 'http',
    url: `http://${IP}:8080/`,
    method: 'GET',
    status: [[200, 200]],
  } as const;
  const rows = [
    ['static', [IP, IP6]],
    ['dhcp', [IP, IP6]],
    ['static', [IP6]],
    ['dhcp', [IP6]],
  ] as const;
  for (const [how, addresses] of rows)
    test(`responds at ${addresses.join(' and ')} (${how}), and none of its frames reach the bridge`, () => {
      const { outputs, monitor, said } = play(how, [...addresses]);
      const [first = '', second = '', running, gone, rest = ''] = outputs;
      const body = { ...page, insecure: false, body: 'hello desk' };
      assert.equal(isolatedCheckFailure({ spec: body }, first), null, said);
      assert.equal(isolatedCheckFailure({ spec: body }, second), null, said);
      assert.equal(monitor, `pvesh create /nodes/${node}/qemu/${VMID}/monitor --command set_link net0 on\n`);
      assert.equal(running, `VM ${VMID} is still running on ${node}`);
      assert.equal(gone, '');
      assert.doesNotMatch(rest, /pw/);
      assert.match(rest, /^original|guest/m);
    });

  test('reports a monitor failure as such on every attempt', () => {
    const { outputs, said } = play('deaf');
    for (const output of outputs.slice(0, 2))
      assert.match(output, /^cannot bring up the link of tap999000201i0: ERROR: VM .* got timeout$/, said);
  });

  test('is the only kind of VM that is checked', () => {
    assert.match(play('static', [IP], 201).said, /VM 201 is not a test copy\nproxwarden: not begun/);
  });
  test('is checked from an address that lies in every possible subnet of the copy', () => {
    const all = Array.from({ length: 256 }, (_, last) => adjacentAddress(`10.0.0.${last}`));
    for (const [last, address] of all.entries()) {
      const other = Number(address.split('.')[3]);
      assert.ok(other !== last && other >> 2 === last >> 2 && [1, 2].includes(other % 4), address);
    }
    assert.deepEqual(['fd00::', 'fd00::1', 'fd00::a:ffff'].map(adjacentAddress), [
      'fd00::1',
      'fd00::2',
      'fd00::a:fffe',
    ]);
  });
});
