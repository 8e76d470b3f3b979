/**
 * Plays `init`, a node failure and the failback for guests with each trait. `GUESTS=FILE` also plays the lists of guests
 * in that YAML file, as one home for each `source`.
 */

import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { parse } from 'yaml';
import * as z from 'zod';
import { macOf } from '../../../lib/lab/build.ts';
import { groupBy } from '../../../lib/util/lists.ts';
import { atTerminal } from '../../faults/random/default-setup/terminal.ts';
import { configOf, equipmentFor, settingsOf, TRAITS, type Trait } from '../../guest-traits.ts';
import { password } from '../../secrets.ts';
import { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { WorldFile } from '../../support/harness/world.ts';
import { GUESTS, SHOW } from '../../support/switches.ts';

type Guest = Trait & {
  source?: string;
  bridge?: string;
  net?: string;
  dhcp?: boolean;
  agent?: unknown;
  ports?: number[];
  notes?: string;
};
type Replies = Parameters<typeof atTerminal>[2];

const Prediction = z.object({ container: z.string(), outcome: z.string() });
const Audit = z.object({ nodes: z.array(z.object({ containers: z.array(Prediction) })) });
const GuestLists = z.record(z.string(), z.array(z.custom<Guest>()).catch([]));

function specOf(guest: Guest, vmid: number) {
  const { name, kind, raw, bridge = 'vmbr0', net, dhcp = false, agent = true, ports = [80], notes } = guest;
  const [ip, mac] = [`10.0.0.${vmid}`, macOf(vmid).toUpperCase()];
  const card =
    kind === 'vm'
      ? `virtio=${mac}`
      : `name=eth0,hwaddr=${mac},type=veth,${dhcp ? 'ip=dhcp' : `gw=10.0.0.1,ip=${ip}/24`}`;
  return {
    vmid,
    name,
    node: 'pve1',
    storage: 'local-lvm',
    description: notes === undefined ? '' : "<h2 class='a%20b'>Notes ☕</h2>\n\n<p>Help</p>",
    serves: [...ports, 22].map(
      (port) => `${port === 53 ? 'dns' : port === 22 ? 'tcp' : 'http'} ${ip}:${port}`,
    ),
    config: { net0: [card, `bridge=${bridge}`, net ?? []].flat().join(), ...configOf(guest, vmid) },
    ...(kind === 'vm' ? { agent } : { raw }),
  };
}

function home(t: TestContext, guests: readonly Guest[], isSmall: boolean) {
  // As root, `init --yes` would install the service on the machine that runs the tests.
  const { geteuid } = process;
  process.geteuid = () => 1000;
  const umask = process.umask(0o077);
  const specs = guests.map((guest, n) => specOf(guest, 101 + n));
  const world = WorldFile.parse({
    nodes: ['pve1', 'pve2'].map((name) => ({
      name,
      memoryMiB: 65_536,
      bridges: [{ name: 'vmbr0' }, { name: 'vmbr1', ports: 'eth1' }],
      ...equipmentFor(guests, isSmall && name === 'pve2'),
    })),
    qdevice: true,
    rootLogin: true,
    throughputMiB: 5000,
    outside: ['10.0.0.1:0', '10.0.0.9:2049'],
    storages: [
      { id: 'local', content: ['iso', 'snippets'] },
      { id: 'local-lvm', type: 'lvmthin', content: ['rootdir', 'images'], sizeMiB: 8e6 },
      { id: 'nas', type: 'nfs', server: '10.0.0.9', shared: true, content: ['backup'], sizeMiB: 8e6 },
    ],
    containers: specs.filter((spec) => !('agent' in spec)),
    vms: specs.filter((spec) => 'agent' in spec),
  });
  for (const one of world.containers) Object.assign(one, { lease: `10.0.0.${one.vmid}/24` });
  const stage = new Stage(world, { inventory: '' });
  stage.verbose = false;
  stage.certificatesEnd = stage.clock.now() + 700 * 86_400_000;
  const file = join(stage.folder, 'inventory/home.yaml');
  rmSync(file);
  t.after(() => {
    if (SHOW) console.log(readFileSync(file, 'utf8'), stage.finish());
    stage.close();
    process.umask(umask);
    Object.assign(process, { geteuid });
  });
  const steps = async (...all: string[]) => {
    for (const step of all) await carryOut(stage, step);
  };
  const settings = async () => {
    const all: Record<string, string[] | undefined> = {};
    for (const { name } of guests) all[name] = await settingsOf(stage, name);
    return all;
  };
  return {
    steps,
    text: () => readFileSync(file, 'utf8'),
    init: (flags: string, replies: Replies = []) =>
      atTerminal(stage, `init --token-file ${join(stage.folder, 'token')} ${flags}`, [
        ...replies,
        [/Address of one node/, '10.0.0.11'],
        [/Password of root/, password('root')],
        [/fingerprint match/, 'yes'],
        [/Install the service/, 'no'],
      ]),
    /** Returns the keys that each copy lacked, or `down`. Requires a true prediction, and everything as before at the end. */
    outage: async () => {
      const before = await settings();
      await steps('cron 2');
      const audit = Audit.parse(await stage.json(['audit']));
      await steps('kill pve1', 'cron 4', 'run failover --node pve1 --confirm-off pve1', 'cron 1');
      const during = await settings();
      for (const { container, outcome } of audit.nodes.flatMap(({ containers }) => containers))
        assert.equal(
          outcome === 'stays-down',
          during[container] === undefined,
          `the prediction for ${container}`,
        );
      await steps('revive pve1', 'cron 4', 'run failback --node pve1 --yes', 'cron 1');
      const after = await settings();
      const lacked: Record<string, string> = {};
      for (const { name } of guests) {
        const lost = before[name]?.filter((line) => during[name]?.includes(line) === false) ?? [];
        if (during[name] === undefined) lacked[name] = 'down';
        else assert.deepEqual(after[name], before[name], `${name} after the failback`);
        if (lost.length > 0) lacked[name] = lost.map((line) => line.split(':')[0]).join(' ');
      }
      assert.deepEqual(
        stage.labs.running().filter(({ node }) => node !== 'pve1'),
        [],
      );
      stage.check();
      return lacked;
    },
  };
}

const traits = (...names: string[]) => TRAITS.filter(({ name }) => names.includes(name));

test('one question for each kind protects every guest on a smaller target, except data that nobody has dropped', async (t) => {
  const { init, outage } = home(t, TRAITS, true);
  const { output } = await init('', [[/root shell/, 'yes']]);
  for (const question of [
    /a root shell.*\?/g,
    /Keep these mounts/g,
    /run without them/g,
    /fewer cores.*\?/g,
    /Which mounts/g,
  ])
    assert.equal(output.match(question)?.length, 1, String(question));
  assert.match(output, /whoever can merge into the inventory gets root/);
  assert.deepEqual(await outage(), {
    gpu: 'dev0',
    // The line of `serial` is optional, so it stays in the config.
    hooked: 'hookscript',
    installer: 'ide2',
    zigbee: 'usb0',
    'many-cores': 'cores sockets',
    cloud: 'cicustom',
    'local-data': 'down',
    scratch: 'down',
  });
});

test('--yes accepts neither the root shell nor a loss, and each printed command settles its obstacle later', async (t) => {
  const { init, outage, text, steps } = home(t, traits('nas-mount', 'gpu', 'local-data', 'many-cores'), true);
  assert.match((await init('--yes')).output, /`proxwarden init --root-shell`/);
  const plain = text();
  assert.doesNotMatch(plain, /shell:|restoreVia|runWithout|fewerCores|acceptLoss|shares/);

  for (const bad of ['--drop-mount gpu:mp0', '--watchdog', '--boot-hold'])
    assert.equal((await init(`--root-shell ${bad}`)).code, 2);
  assert.equal((await init('--root-shell --fewer-cores --dry-run')).code, 0);
  assert.equal(text(), plain);

  const { output } = await init('--root-shell --yes');
  assert.doesNotMatch(text(), /runWithout|fewerCores|acceptLoss/);
  for (const [, flags] of output.matchAll(/`proxwarden init (.*?)`/g))
    assert.equal((await init(`${flags} --yes`)).code, 0);
  const settled = text();
  assert.equal((await init('--root-shell --without-devices --drop-mount local-data:mp0')).code, 0);
  assert.equal(text(), settled);
  // Its first test restore lacked the device, and counts until it is repeated.
  await steps('run drill gpu', 'expect exit 0');
  assert.deepEqual(await outage(), { gpu: 'dev0', 'local-data': 'mp0', 'many-cores': 'cores sockets' });
});

test('a token is enough for fewer cores and a CD-ROM', async (t) => {
  const { init, outage } = home(t, traits('many-cores', 'installer'), true);
  assert.doesNotMatch((await init('')).output, /root shell/);
  assert.deepEqual(await outage(), { 'many-cores': 'cores sockets', installer: 'ide2' });
});

const lists =
  GUESTS === undefined ? [] : Object.values(GuestLists.parse(parse(readFileSync(GUESTS, 'utf8'))));
const homes = groupBy<string, Guest>(
  [...traits('gpu', 'hooked', 'installer'), ...lists.flat()],
  ({ source }) => source ?? 'devices and files',
);
for (const [source, guests] of homes)
  test(`a target with equal hardware gets whole copies: ${source}`, async (t) => {
    const { init, outage } = home(t, guests, false);
    await init('--root-shell');
    const lacked = await outage();
    for (const { name, right } of guests)
      // A USB or PCI device stays with its node.
      assert.match(
        lacked[name] ?? '',
        right === 'blocked' ? /^down$/ : right === 'ask' ? /^((usb|hostpci)\d+ ?)*$/ : /^$/,
        name,
      );
  });
