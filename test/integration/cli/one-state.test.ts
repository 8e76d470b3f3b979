/** Invariant 22: what an operator types in any directory reaches a cron job that has neither a service nor --state. */

import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { openOperations } from '../../../lib/state/operations.ts';
import { openState } from '../../../lib/state/store.ts';
import { AUTOMATIC, playHome, type StoryStep } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { draftOperation } from '../../support/state/fixtures.ts';

const INVENTORY = '--inventory ~/repo/inventory';
const CRON = `check-and-failover ${INVENTORY}`;
const SHELL = { TERM: 'xterm' };

function pathOf(stage: Stage, text: string): string {
  return text.replace(/^~/, stage.folder);
}

/** Runs exactly this line in a directory. `~` is a home directory with a clone in `~/repo`. Returns its stderr. */
async function run(stage: Stage, directory: string, line: string, env = {}): Promise<string> {
  const [home, cwd] = [pathOf(stage, '~'), pathOf(stage, directory)];
  if (!existsSync(join(home, 'repo')))
    cpSync(join(stage.folder, 'inventory'), join(home, 'repo/inventory'), { recursive: true });
  mkdirSync(cwd, { recursive: true });
  const { program } = stage;
  let said = '';
  stage.program = (start) =>
    program({
      ...start,
      argv: line.split(' ').map((word) => pathOf(stage, word)),
      cwd,
      io: { ...start.io, err: (text) => void (said += `${text}\n`) },
      runtime: { ...start.runtime, env: { ...start.runtime.env, HOME: home, ...env } },
    });
  await carryOut(stage, `run ${line}`);
  stage.program = program;
  return said;
}

function cron(directory: string, { line = CRON, times = 1, env = {} } = {}): StoryStep {
  return async (stage) => {
    for (let count = 0; count < times; count += 1) {
      await stage.clock.advance(60_000);
      await run(stage, directory, line, env);
    }
  };
}

/** An operator's command, and whether it must name --state. */
function typed(directory: string, line: string, { warns = false, env = {} } = {}): StoryStep {
  return async (stage) => {
    const said = await run(stage, directory, line, { ...SHELL, ...env });
    assert.equal(said.includes('--state'), warns, `${line}: ${said}`);
  };
}

function paused(directory: string, expected = true): StoryStep {
  return (stage) =>
    assert.equal(
      openState(pathOf(stage, directory), { clock: stage.clock }).read().paused !== null,
      expected,
    );
}

function absent(path: string): StoryStep {
  return (stage) => assert.ok(!existsSync(pathOf(stage, path)), `${path} exists`);
}

/** Lets the stage check a failover against the journals in `~/state`. */
const WATCH_JOURNALS: StoryStep = (stage) => {
  mkdirSync(stage.stateOf('a'), { recursive: true, mode: 0o700 });
  symlinkSync(stage.stateOf('a'), pathOf(stage, '~/state'));
};

/** Clones `~/repo`, and edits the new clone's inventory. */
function clone(directory: string, edit = (text: string) => text): StoryStep {
  return (stage) => {
    const file = pathOf(stage, `${directory}/inventory/home.yaml`);
    cpSync(pathOf(stage, '~/repo/inventory'), dirname(file), { recursive: true });
    writeFileSync(file, edit(readFileSync(file, 'utf8')));
  };
}

/** An operator's command in `~/change`, and whether it must follow the job in `~/repo`. */
function follows(line: string, expected = true): StoryStep {
  return async (stage) => {
    const said = await run(stage, '~/change', line, SHELL);
    assert.equal(/your cron job,\s+\S+repo\/inventory/.test(said), expected, `${line}: ${said}`);
  };
}

/** Release 0.3.0 made no links. */
const AS_BEFORE_UPGRADE: StoryStep = (stage) => rmSync(pathOf(stage, '~/.local'), { recursive: true });

const STORIES: Readonly<Record<string, readonly StoryStep[]>> = {
  'a maintenance that is typed in the clone keeps cron from fencing, until it ends': [
    WATCH_JOURNALS,
    cron('~'),
    typed('~/repo', 'maintenance --node pve1 --for 8m'),
    'kill pve1',
    cron('~', { times: 7 }),
    'expect plug pve1 on',
    'expect copies web 1',
    absent('~/repo/state'),
    cron('~', { times: 7 }),
    'expect running web on pve2',
  ],
  'a pause reaches a job with --state, also from a directory without an inventory': [
    cron('~', { line: `${CRON} --state ~/var` }),
    typed('~/elsewhere', 'pause'),
    paused('~/var'),
    typed('~/repo', 'unpause'),
    paused('~/var', false),
  ],
  "a command below another working copy does not reach cron's cluster, but one below its own does": [
    cron('~'),
    (stage) => cpSync(pathOf(stage, '~/repo'), pathOf(stage, '~/office'), { recursive: true }),
    typed('~/office/inventory', 'maintenance web --for 8h', { warns: true }),
    'expect exit 2',
    typed('~/office/docs/old', 'pause', { warns: true }),
    paused('~/state', false),
    typed('~/repo/inventory', 'pause'),
    paused('~/state'),
  ],
  "a second clone shows and steers cron's runs, also after it has a state": [
    cron('~'),
    clone('~/change', (text) => text.replace('10.0.0.13', '10.0.0.14')),
    follows('check --count', false),
    'break web on pve1',
    cron('~', { times: 2 }),
    follows('status'),
    'expect exit 3',
    follows('maintenance web --for 1h'),
    cron('~', { times: 5 }),
    'expect no calls',
    follows('pause'),
    paused('~/state'),
    paused('~/change/state', false),
    ...['history', 'report', 'decide', 'notify status', 'standby list', 'ack web', 'unpause'].map((line) =>
      follows(line),
    ),
    ...['failover web', 'failback web', 'cleanup web', 'reconcile', 'check-and-failover'].map((line) =>
      follows(`${line} --dry-run`),
    ),
    follows('doctor --json --state ~/unused', false),
    'expect not said /cron-never/',
    ...['doctor', 'audit', 'drift', 'backup list', 'fence status'].map((line) => follows(line, false)),
    follows('pause --inventory inventory', false),
    paused('~/state', false),
  ],
  "the manual's crontab line is a job although its cron sets TERM": [
    cron('~', { line: `${CRON} --for 55s --quiet`, env: SHELL }),
    clone('~/change'),
    follows('pause'),
    paused('~/state'),
    (stage) =>
      assert.equal(
        openState(pathOf(stage, '~/state'), { clock: stage.clock }).read().scheduledRunAt,
        undefined,
      ),
  ],
  'a series of polls that an operator pipes is no job': [
    cron('~'),
    clone('~/change'),
    follows('check-and-failover --for 10s'),
    absent('~/change/state'),
  ],
  'in a second clone, an outdated status advises a poll of the inventory that it shows': [
    cron('~'),
    clone('~/change'),
    'wait 10m',
    follows('status'),
    'expect exit 5',
    async (stage) => {
      const advised = /`proxwarden\s+(check[^`]*)`/.exec(await run(stage, '~/change', 'status', SHELL))?.[1];
      await run(stage, '~/change', (advised ?? assert.fail()).replaceAll(/\s+/g, ' '), SHELL);
    },
    follows('status'),
    'expect exit 0',
  ],
  'a clone with other endpoints, or of a job that has stopped, keeps its state and names the job': [
    cron('~'),
    clone('~/office', (text) => text.replaceAll('https://10.0.0.', 'https://10.0.5.')),
    typed('~/office', 'pause', { warns: true }),
    paused('~/office/state'),
    paused('~/state', false),
    clone('~/change'),
    'wait 3h',
    async (stage) =>
      assert.match(await run(stage, '~/change', 'status', SHELL), /--inventory\s+\S+repo\/inventory/),
  ],
  'several jobs with the same endpoints are named, and none is chosen': [
    cron('~'),
    clone('~/second'),
    clone('~/change'),
    cron('~/second', { line: 'check-and-failover' }),
    async (stage) =>
      assert.match(
        await run(stage, '~/change', 'pause', SHELL),
        /^(?=.*repo\/inventory)(?=.*second\/inventory)/s,
      ),
    'expect exit 2',
    typed('~/second', 'pause', { warns: true }),
    paused('~/second/state'),
    paused('~/state', false),
  ],
  "Ansible's inventory is no working copy": [
    cron('~'),
    (stage) => {
      mkdirSync(pathOf(stage, '~/ansible/inventory'), { recursive: true });
      writeFileSync(pathOf(stage, '~/ansible/inventory/hosts.yml'), 'all: { hosts: { pve1: } }\n');
    },
    typed('~/ansible/playbooks', 'pause'),
    paused('~/state'),
  ],
  'without a known job, a pause or maintenance warns': [
    typed('~/repo', 'check-and-failover'),
    typed('~/repo', 'maintenance web --for 1m', { warns: true }),
    typed('~/repo', 'maintenance list'),
    cron('~'),
    typed('~/repo', 'pause', { warns: true, env: { HOME: '/nonexistent' } }),
    'wait 3h',
    typed('~/repo', 'pause', { warns: true }),
    paused('~/state'),
  ],
  "cron's pause survives the upgrade, although the clone has a state too": [
    typed('~/repo', 'check'),
    cron('~'),
    typed('~/repo', 'pause'),
    AS_BEFORE_UPGRADE,
    typed('~/repo', 'check-and-failover'),
    'kill pve1',
    cron('~', { times: 6 }),
    typed('~/repo', 'check-and-failover'),
    'expect plug pve1 on',
    'expect copies web 1',
    typed('~/repo', 'unpause'),
    paused('~/state', false),
  ],
  'a job keeps its state while the inventory is missing': [
    cron('~/repo'),
    cron('~'),
    (stage) => rmSync(pathOf(stage, '~/repo/inventory'), { recursive: true }),
    cron('~'),
    'expect mail /the inventory is missing/',
    absent('~/state'),
  ],
  'a dry run links nothing': [cron('~', { line: `${CRON} --dry-run` }), absent('~/.local')],
  'a new job joins the state in use, and a run with another state does not take it along': [
    cron('~/repo'),
    cron('~'),
    typed('~/repo', 'pause'),
    async (stage) => assert.match(await run(stage, '~', `${CRON} --state ~/trial`), /another job .* --state/),
    typed('~/elsewhere', `status ${INVENTORY}`, { warns: true }),
    'kill pve1',
    cron('~', { times: 6 }),
    'expect plug pve1 on',
    absent('~/state'),
    'wait 2h',
    cron('~'),
    typed('~/elsewhere', `unpause ${INVENTORY}`),
    paused('~/repo/state', false),
  ],
  'an operation that is open in the state of the clone is not abandoned': [
    typed('~/repo', 'check'),
    cron('~'),
    async (stage) => {
      const id = 'op-20261122T120100-000001';
      openOperations(pathOf(stage, '~/repo/state'), { clock: stage.clock }).create(draftOperation(id, 'web'));
      assert.match(await run(stage, '~/repo', 'status', SHELL), /is open in .* --state \S+repo\/state/);
      assert.match(await run(stage, '~/repo', `failover web --resume ${id} --dry-run`, SHELL), /uses that/);
    },
  ],
};

for (const [title, steps] of Object.entries(STORIES)) test(title, () => playHome(AUTOMATIC, steps));

test('a confirmation that is typed in the clone lets cron recover the guest', () =>
  playHome({ failover: 'auto: true' }, [
    WATCH_JOURNALS,
    cron('~'),
    'kill pve1',
    cron('~', { times: 5 }),
    'expect copies web 1',
    typed('~/repo', 'fence confirm pve1'),
    cron('~', { times: 2 }),
    'expect running web on pve2',
  ]));
