/** Overwrites on Proxmox VE 9.3, which compares the uids of the backup and the guest, and on mixed versions. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { allScenarios, logPath } from '../../support/harness/names.ts';
import { KINDS, playHome, type Home } from '../../support/harness/one-guest.ts';
import { play } from '../../support/harness/play.ts';
import type { Stage } from '../../support/harness/stage.ts';
import type { WorldFile } from '../../support/harness/world.ts';
import { SOAK } from '../../support/switches.ts';

const NEW = { version: '9.3.1' };
const OLD = { version: '9.2.11' };
const META = `rtime=1,uid=${'a'.repeat(20)}`;
const AWAY = ['cron', 'run failover web --planned --to pve2', 'cron'];
const BACK = [
  'run failback web',
  'expect exit 0',
  'expect said /replacing the older copy/',
  'expect answers web',
];

const WAYS: Readonly<Record<string, Home>> = {
  'a container': {},
  'a VM': { kind: 'qemu' },
  'a container by pct': { failover: 'restoreVia: shell', more: 'shell: { ssh: { user: root } }' },
};

function nodes(home: object, away: object): NonNullable<Home['world']> {
  return { nodes: [{ name: 'pve1', ...home }, { name: 'pve2', ...away }, 'pve3'] };
}

function recordPctArguments({ lab }: Stage): void {
  const pct = lab.pct.bind(lab);
  lab.pct = (node, args) => {
    lab.calls.push(args.join(' '));
    return pct(node, args);
  };
}

for (const [way, home] of Object.entries(WAYS)) {
  for (const [versions, world, overrides] of [
    ['within 9.3', nodes(NEW, NEW), 1],
    ['from 9.2 to 9.3', nodes(NEW, OLD), 1],
    ['from 9.3 to 9.2', nodes(OLD, NEW), 0],
    ['to a node whose packages are newer than its version', nodes({ ...OLD, packages: '9.3.1' }, NEW), 1],
  ] as const)
    test(`${way} fails back ${versions}`, () =>
      playHome({ ...home, world }, [
        recordPctArguments,
        ...AWAY,
        'expect 0 calls of /allow-identity-mismatch/',
        ...BACK,
        `expect ${overrides} calls of /allow-identity-mismatch/`,
      ]));

  test(`${way} fails back to 9.2 although its original still has a uid`, () =>
    playHome({ ...home, world: nodes(OLD, NEW) }, [
      ...AWAY,
      ({ lab }) => lab.editConfig(101, (text) => `${text}meta: ${META}\n`),
      ...BACK,
    ]));
}

/** The next restore is sent as an earlier release sends it. */
function withoutOverride({ labs }: Stage): void {
  const serve = labs.serve.bind(labs);
  labs.serve = (node, request, runner) => {
    const body = request.body.replace('&allow-identity-mismatch=1', '');
    if (body !== request.body) labs.serve = serve;
    return serve(node, { ...request, body }, runner);
  };
}

for (const kind of KINDS) {
  const home = { kind, world: NEW, config: { meta: META } };
  test(`a refused restore does not count as a change of the original (${kind})`, () =>
    playHome(home, [
      ...AWAY,
      withoutOverride,
      'run failback web',
      'expect said /another uid/',
      'expect running web on pve2',
      'cron',
      ...BACK,
      async ({ lab }) =>
        assert.match(await lab.admin('GET', `/nodes/pve1/${kind}/101/config`, []), new RegExp(META)),
    ]));

  test(`an original with unique data gets no override (${kind})`, () =>
    playHome(home, [
      'cron',
      'kill pve1',
      'cron 3',
      'run failover web --confirm-off pve1',
      'expect running web on pve2',
      'revive pve1',
      'cron 3',
      'run failback web --keep-original',
      'expect running web on pve1',
      'expect 0 calls of /force=1|allow-identity-mismatch/',
    ]));
}

/** This scenario expects an unlocked VM, so the next test takes its place. */
const UNLOCKED_REMAINS = 'vm-failback-home-fails';

test('a VM whose overwrite is interrupted stays locked, and fails back after the advised unlock', () =>
  playHome({ kind: 'qemu', world: { ...NEW, throughputMiB: 10 } }, [
    ...AWAY,
    'after /POST .nodes.pve1.qemu vmid=101/: in 5s: kill pve1',
    'run failback web',
    'expect running web on pve2',
    'revive pve1',
    'wait 60s',
    'cron',
    'expect mail /qm unlock 101/',
    'unlock 101 by hand',
    'cron 2',
    ...BACK,
  ]));

function overwritingScenarios(): string[] {
  return allScenarios()
    .filter((name) => /tar-killed|backup-restored-replacing/.test(name + readFileSync(logPath(name), 'utf8')))
    .filter((name) => name !== UNLOCKED_REMAINS);
}

function upgraded(world: WorldFile, isNew: (node: string) => boolean): WorldFile {
  const nodesOf = (cluster: Pick<WorldFile, 'nodes'>): WorldFile['nodes'] =>
    cluster.nodes.map((node) => (isNew(node.name) ? { ...node, ...NEW } : node));
  return {
    ...world,
    nodes: nodesOf(world),
    others: Object.fromEntries(
      Object.entries(world.others).map(([name, other]) => [name, { ...other, nodes: nodesOf(other) }]),
    ),
  };
}

const UPGRADES = Object.entries<(node: string) => boolean>({
  'all nodes': () => true,
  'only pve1': (node) => node === 'pve1',
  'all nodes but pve1': (node) => node !== 'pve1',
});
for (const name of SOAK
  ? overwritingScenarios()
  : ['failback-original-vmid', 'restore-tar-killed', 'vm-failback-breaks-off'])
  for (const [where, isNew] of SOAK ? UPGRADES : UPGRADES.slice(0, 1))
    test(`${name} meets its expectations with 9.3 on ${where}`, async () => {
      const { log } = await play(name, (world) => upgraded(world, isNew));
      assert.doesNotMatch(log, /another uid|allow-identity-mismatch:|\bmeta\b/);
    });
