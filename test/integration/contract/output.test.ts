/**
 * Tests that programs keep finding what they read: the keys of every `--json` output, of stored plans and of webhook bodies,
 * and the variables of hooks. `RECORD=1 npm test -- contract/output` adds new keys to the list; none is ever taken out.
 */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join, resolve } from 'node:path';
import { test, type TestContext } from 'node:test';
import { COMMANDS } from '../../../scripts/commands.ts';
import { inProcess, openInside } from '../../support/e2e/in-process.ts';
import { RECORD } from '../../support/switches.ts';
import { repository } from '../sync/repository.ts';
import { keyPaths, keysOfScenario } from './output/record.ts';

const KEYS = join('test', 'integration', 'contract', 'output', 'keys.txt');

/**
 * `demo`, `ci` and `script` have no `--json`, and `completion` prints its script with it, too. `workflows` copies the built
 * program, so integration/ci checks its JSON.
 */
const WITHOUT_JSON = new Set(['demo', 'ci', 'script', 'workflows', 'completion']);

/** Together they show the optional keys, too. */
const SCENARIOS = [
  'ack-then-node-dies',
  'all-nodes-dead',
  'backup-damaged',
  'backup-prune',
  'backup-unverified',
  'bind-mount',
  'cleanup',
  'confirm-off',
  'default-alert',
  'drill-answers',
  'failback',
  'failback-drops-settings',
  'failover-several',
  'fence-by-hand',
  'ha-managed',
  'hook-stops-it',
  'inventory-broken',
  'maintenance-of-a-node',
  'needs',
  'network-card-replaced',
  'node-cut-no-fence',
  'on-battery',
  'orphan-told',
  'other-cluster-and-back',
  'outdated-qdevice-recovery',
  'pause-in-flight',
  'pbs-away',
  'plan-by-hand',
  'rehearse',
  'removed-after-failover',
  'report',
  'restore-damaged',
  'same-vmid-and-back',
  'standby',
  'standby-refresh',
  'standby-stays-in-pool',
  'standby-tested',
  'stopped-by-hand',
  'thin-pool-nearly-full',
  'two-nodes',
  'vm-agent',
  'vm-failback',
  'vm-node-dies',
  'vm-only-runs',
  'vm-paused',
  'vm-standby',
];

const INIT = `init --endpoint https://10.0.0.11:8006 --token env:PROXWARDEN_TOKEN --fingerprint ${'AB:'.repeat(31)}AB --skip-ports --output FOLDER/new`;

/** Command lines that no scenario has. They are played in the world of `node-dies`. */
const OTHER_STEPS = [
  'cron',
  `run ${INIT} --dry-run`,
  `run ${INIT}`,
  'run init --print',
  'run init --rights --print',
  'run init --boot-hold --print',
  'run init --auto --yes',
  'run validate --against FOLDER/other',
  'run audit --with FOLDER/other',
  'run notify test',
  'run check-and-failover --dry-run --explain',
  'run backup web',
  'run backup protect web --volid BACKUP(101,1)',
  'run backup unprotect web --volid BACKUP(101,1)',
  'run restore web --to pve3 --vmid 900',
  'run failback web --keep-original',
  'run failback web db --keep-original',
  'run failover web db --planned --dry-run',
  'run failover web db --planned --yes',
  'run history --operation OPERATION',
  'run drift',
  'unmount nas from pve1',
  'wait 1m',
  'run failback web --keep-original --dry-run',
  'run failback web db --keep-original --dry-run',
  'mount nas on pve1',
  'fill local on pve1',
  'wait 1m',
  'run failback web --keep-original --dry-run',
  'run failback web db --keep-original --dry-run',
  'drain local on pve1',
  'wait 1m',
  'run failback web db --keep-original --yes',
  'run pause --for 1h --reason upgrade',
  'run status',
  'run report',
  'run unpause',
  'run maintenance web --for 1h --reason upgrade',
  'run status',
  'run report',
  'run maintenance end web',
  'plugs silent',
  'run doctor',
  'run report',
  'plugs well',
  'runner cut',
  'cron 3',
  'run notify test',
];

/** The commands that need real sockets or programs. */
async function keysOfRealRuns(t: TestContext): Promise<string[]> {
  const stage = await openInside(t);
  const dir = ['--cron', '--dir', stage.folder, '--json'];
  const folders = ['--inventory', resolve('inventory/example'), '--state', stage.state];
  const outputs = {
    lab: await inProcess(['lab', 'status', '--inventory', stage.dir, '--json']),
    import: await inProcess([
      'import',
      resolve('test/support/inventory/go-config.yaml'),
      '--dry-run',
      '--json',
      '--inventory',
      `${stage.folder}/new`,
    ]),
    sync: await inProcess(['sync', '--inventory', repository(t).dir, '--json']),
    install: await inProcess(['install', ...dir, ...folders, '--user', userInfo().username]),
    uninstall: await inProcess(['uninstall', ...dir]),
  };
  return Object.entries(outputs).flatMap(([name, { stdout, stderr }]) => {
    assert.notEqual(stdout, '', stderr);
    return [...keyPaths(JSON.parse(stdout), `${name} `)];
  });
}

/** The worlds that are played with other steps. In the second, a measured restore makes `doctor` suggest a standby. */
const OWN_STEPS: Readonly<Record<string, string[]>> = {
  'node-dies': OTHER_STEPS,
  'long-recovery-is-announced': ['cron', 'run failover web --planned --to pve3 --yes'],
};

test('no key of a JSON output, a plan or a webhook, and no variable of a hook, is renamed or dropped', async (t) => {
  // First, so that a failed scenario leaves no lab listening, which would keep this process from ending.
  const found = new Set(await keysOfRealRuns(t));
  for (const name of [...Object.keys(OWN_STEPS), ...SCENARIOS])
    for (const key of await keysOfScenario(name, OWN_STEPS[name])) found.add(key);

  const recorded = readFileSync(KEYS, 'utf8').split('\n').filter(Boolean);
  if (RECORD) writeFileSync(KEYS, `${[...new Set([...recorded, ...found])].toSorted().join('\n')}\n`);
  assert.deepEqual(
    recorded.filter((key) => !found.has(key)),
    [],
    'programs of users read these',
  );
  const sources = new Set([...found].map((key) => key.split(' ')[0]));
  assert.deepEqual(
    Object.keys(COMMANDS).filter((name) => !WITHOUT_JSON.has(name) && !sources.has(name)),
    [],
    'these commands printed no JSON: add a scenario or a step that runs them',
  );
});
