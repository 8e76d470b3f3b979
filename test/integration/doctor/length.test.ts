/** What `doctor` prints in the default setup: six guests, ProxWarden on all nodes, and the inventory of `init`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Home } from '../../faults/random/default-setup/home.ts';
import { worldFor, type Setup } from '../../faults/random/default-setup/setups.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';

const TUNNEL = [
  'lxc.cgroup2.devices.allow: c 10:200 rwm',
  'lxc.mount.entry: /dev/net/tun dev/net/tun none bind,create=file',
];

function homeOf(nodes: readonly string[]): Home {
  const topology = nodes.length === 2 ? 'on-two' : 'on-three';
  const setup: Setup = { topology, alerts: 'buttons', job: 'none', isLarge: false };
  const container = (vmid: number, name: string, { config = {}, raw = [] as string[] } = {}): object => ({
    vmid,
    name,
    raw,
    node: nodes[vmid % nodes.length],
    storage: 'local-lvm',
    serves: [`http 10.0.0.${vmid}:80`],
    config: {
      ...config,
      net0: `name=eth0,bridge=vmbr0,gw=10.0.0.1,hwaddr=BC:24:11:00:00:${vmid - 90},ip=10.0.0.${vmid}/16,type=veth`,
    },
  });
  const more = WorldFile.parse({
    nodes: nodes.map((name) => ({ name, shares: { '/mnt/media': '10.0.0.9:/export/media' } })),
    containers: [
      container(104, 'tailscale', { raw: TUNNEL }),
      container(105, 'jellyfin', { config: { mp0: '/mnt/media,mp=/media' } }),
      container(106, 'vaultwarden'),
    ],
  });
  const world = worldFor(setup);
  return new Home(setup, {
    ...world,
    nodes: more.nodes,
    containers: [...world.containers, ...more.containers],
  });
}

/** The output of a command in a terminal of 80 columns. */
async function outputOf({ stage }: Home, ...words: string[]): Promise<string> {
  const { program } = stage;
  const lines: string[] = [];
  const out = (text: string): void => void lines.push(text);
  stage.program = (start) =>
    program({ ...start, io: { ...start.io, out, err: out, tty: true, columns: 80 } });
  await carryOut(stage, `run ${words.join(' ')}`);
  stage.program = program;
  return lines.join('\n');
}

for (const nodes of [
  ['pve1', 'pve2'],
  ['pve1', 'pve2', 'pve3'],
])
  test(`doctor fits a healthy home of ${nodes.length} nodes into 30 lines, and reports a failed node`, async (t) => {
    const home = homeOf(nodes);
    t.after(() => home.stage.close());
    await home.init();
    const text = await outputOf(home, 'doctor');
    const lines = text.split('\n');
    assert.ok(lines.length <= 30 && lines.every((line) => line.length <= 80), text);
    assert.match(text, /^No problems found/m);
    for (const once of [
      'fence-manual',
      'automatic failover is off',
      ...nodes.map((node) => `$ proxwarden failover --node ${node}`),
    ])
      assert.equal(text.split(once).length, 2, `${once} in:\n${text}`);
    assert.match(
      await outputOf(home, 'doctor', '--verbose'),
      /\$ pvesh set [^]* jellyfin +auto-off[^]*a service fails/,
    );

    await home.step('kill pve2');
    await home.minutes(1);
    const outage = await outputOf(home, 'doctor');
    assert.doesNotMatch(
      outage,
      /--state DIR|check-and-failover restores quorum|no failover can be predicted/,
    );
    assert.match(outage, /^pve2 is down [^$]*\$ proxwarden failover --node pve2$/m);
    assert.match(outage, /^(FAIL|WARN) /m);
  });
