/** Invariant 30 and the advice after a move, for an operator who runs single steps. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { textOf } from '../../../lib/util/advice.ts';
import { advisedIn, atShell, type Operator } from '../../faults/random/shell/operator.ts';

const RUNS_FOR_WEB = ['wait 1m', 'run check-and-failover web', 'wait 1m', 'run check-and-failover web'];

async function play(operator: Operator, ...steps: readonly string[]): Promise<void> {
  for (const step of steps) await operator.step(step);
}

function problemOf({ stage }: Operator): string | null | undefined {
  return textOf(stage.state().containers['web']?.coverage?.problem);
}

function jobCommands(operator: Operator): string[] {
  return problemOf(operator)?.match(/(?<=`)pvesh [^`]+/g) ?? [];
}

test('status and the report show the latest check, whether or not it was counted', () =>
  atShell({}, (operator) =>
    play(
      operator,
      'cron',
      'break web',
      'run check web',
      'expect health web unhealthy',
      'expect exit 3',
      'run report --offline --format prometheus',
      'expect said /container_verdict.*"unhealthy"\\} 1/',
      'fix web',
      'run check web',
      'expect health web healthy',
      'expect exit 0',
      'expect failures web 0',
    ),
  ));

test('"healthy" expires for a guest that the runs omit, and a check hides no dead schedule', () =>
  atShell({ hasDb: true }, async (operator) => {
    await play(
      operator,
      'cron',
      ...RUNS_FOR_WEB,
      'expect health db healthy',
      'expect exit 0',
      ...RUNS_FOR_WEB,
    );
    assert.deepEqual(
      [await operator.health('status'), operator.stage.exit],
      [{ web: 'healthy', db: 'unknown' }, 5],
    );
    await play(operator, 'run status web', 'expect exit 0', 'wait 1h', 'run check');
    assert.deepEqual(
      [await operator.health('status'), operator.stage.exit],
      [{ web: 'healthy', db: 'healthy' }, 5],
    );
  }));

test('each command names the way to resume a killed move, but not while its process runs', () =>
  atShell({ hasDb: true }, async (operator) => {
    await play(operator, 'cron', 'run failover web --planned &', 'wait 5s');
    const move = operator.stage.lastRunner;
    await play(operator, 'run status', 'expect not said /--resume/');
    move?.die();
    await play(operator, 'wait 1s');
    const resume = `\`proxwarden failover web --resume ${operator.unfinished()[0]?.id}\``;
    for (const command of [
      'check',
      'decide',
      'status',
      'history',
      'drift --originals',
      'report --offline',
      'failover web db --planned --dry-run',
      'failback web',
      'ack web',
      'maintenance web --for 1s',
    ]) {
      const { output } = await operator.run(`proxwarden ${command}`);
      assert.ok(output.includes(resume) && !output.includes('in progress'), `${command}: ${output}`);
    }
    await operator.follow(await operator.run('proxwarden status'), () => operator.serves('web'));
    assert.equal(operator.placeOf('web'), 'pve2/1000101');
  }));

for (const [what, fault, isScheduled] of [
  ['fails its checks', 'break web on pve2', true],
  ['fails its checks', 'break web on pve2', false],
  ['does not start', 'each start of 101 on pve2 fails with startup failed', false],
] as const)
  test(`the advice returns to the original if its copy ${what}, ${isScheduled ? 'with' : 'without'} runs`, () =>
    atShell({ nodes: 2 }, async (operator) => {
      await play(operator, 'cron', fault, 'kill pve1', 'wait 3m', 'pvecm expected 1 on pve2');
      await operator.run('proxwarden failover --node pve1');
      await play(
        operator,
        'run check',
        'expect not said /adopt/',
        'revive pve1',
        'wait 2m',
        isScheduled ? 'cron 3' : 'run check',
      );
      const refusal = await operator.run('proxwarden failback web');
      const steps = advisedIn(refusal);
      assert.deepEqual(steps.slice(-2), ['proxwarden adopt web 101', 'pct start 101']);
      assert.deepEqual(advisedIn(await operator.run('proxwarden status')), steps);
      if (isScheduled)
        await play(
          operator,
          'expect mail /proxwarden adopt web 101/',
          'expect 0 mails of /proxwarden failback|Do not start/',
        );
      await operator.follow(refusal, () => operator.serves('web'));
      assert.equal(operator.placeOf('web'), 'pve1/101');
      await play(
        operator,
        'expect no error of web',
        'expect not said /HA: ct:101 set to started/',
        'cron 2',
        'expect running web on pve1',
        'expect onboot 101 on',
      );
    }));

test('no advice gives up a copy that has worked', () =>
  atShell({}, async (operator) => {
    await play(operator, 'cron', 'kill pve1', 'wait 3m');
    await operator.run('proxwarden failover --node pve1');
    await play(
      operator,
      'expect said /as CT 1000101; it lacks the changes of 4 h/',
      'revive pve1',
      'wait 2m',
      'break web on pve2',
    );
    for (const command of ['check', 'status', 'failback web'])
      await play(operator, `run ${command}`, 'expect not said /adopt/');
  }));

for (const isVm of [false, true])
  test(`the advice moves a ${isVm ? 'VM' : 'container'} that ignores its shutdown`, () =>
    atShell({ isVm }, async (operator) => {
      const error = isVm ? 'VM quit/powerdown failed' : 'container did not stop';
      operator.stage.lab.failTasks(({ type }) => (type.endsWith('shutdown') ? { error } : undefined));
      await operator.follow(await operator.run('proxwarden failover web --planned'), () => false);
      assert.equal(operator.placeOf('web'), 'pve2/1000101');
      await play(operator, 'expect not said /lacks the changes/');
    }));

test('a failback to a node that is still broken points to that node', () =>
  atShell({}, (operator) =>
    play(
      operator,
      'cron',
      'break web on pve1',
      'run failover web',
      'run failback web',
      'expect exit 1',
      'expect said /look for the cause on pve1/',
      'expect not said /is correct/',
    ),
  ));

test('a guest that was stopped before its node failed is named with its command', () =>
  atShell({ hasDb: true }, async (operator) => {
    await play(
      operator,
      'cron',
      'stop 101 by hand',
      'cron',
      'run failover --node pve1',
      'expect not said /skipped/',
      'kill pve1',
      'cron 4',
    );
    const { output, code } = await operator.run('proxwarden failover --node pve1');
    assert.deepEqual([code, output.includes('`proxwarden failover web`')], [0, true]);
    await play(
      operator,
      'cron 3',
      'expect 1 mails of /proxwarden failover web/',
      'expect 0 mails of /Nothing to do[^]*proxwarden failover web/',
      'expect nothing runs of web',
    );
    await operator.run('proxwarden failover web');
    assert.ok(operator.serves('web'));
  }));

test('no failover is advised for a stopped guest that is only observed', () =>
  atShell({ hasDb: true }, async (operator) => {
    const file = join(operator.stage.folder, 'inventory', 'home.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace('vmid: 101', '$&, mode: observe'));
    await play(operator, 'cron', 'stop 101 by hand', 'cron', 'kill pve1', 'cron 4');
    assert.equal((await operator.run('proxwarden failover --node pve1')).code, 0);
    await play(operator, 'cron 3', 'wait 25h', 'cron 2', 'expect 0 mails of /proxwarden failover web/');
  }));

test('the jobs treat a copy like its original', () =>
  atShell(
    {
      hasDb: true,
      jobs: [
        { id: 'others', exclude: [101] },
        { id: 'own', vmids: [101] },
      ],
    },
    async (operator) => {
      await play(operator, 'run failover web --planned');
      assert.deepEqual(jobCommands(operator), [
        'pvesh set /cluster/backup/own --vmid 101,1000101',
        'pvesh set /cluster/backup/others --exclude 101,1000101',
      ]);
      for (const command of jobCommands(operator)) await operator.run(command);
      await play(operator, 'cron');
      assert.equal(problemOf(operator), null);
    },
  ));

test('an exclusion of the stopped original after the move does not apply to its copy', () =>
  atShell({ hasDb: true, jobs: [{ id: 'all' }] }, async (operator) => {
    await play(
      operator,
      'run failover web --planned',
      'api PUT /cluster/backup/all exclude=101',
      'run failover db --planned',
    );
    assert.equal(problemOf(operator), null);
  }));

for (const purge of ['vmid=102', 'vmid=102 enabled=0'])
  test(`the gap in the jobs outlasts a change to ${purge}, and ends when a job covers the copy`, () =>
    atShell(
      {
        hasDb: true,
        jobs: [
          { id: 'nightly', vmids: [101, 102] },
          { id: 'spare', vmids: [102] },
        ],
      },
      async (operator) => {
        await play(
          operator,
          'cron',
          'run failover web --planned',
          'cron',
          'destroy 101 by hand',
          `api PUT /cluster/backup/nightly ${purge}`,
          'cron 2',
        );
        assert.equal(typeof problemOf(operator), 'string');
        assert.deepEqual(
          jobCommands(operator),
          purge === 'vmid=102' ? ['pvesh set /cluster/backup/nightly --vmid 102,1000101'] : [],
        );
        await play(operator, 'job spare covers 102,1000101', 'cron');
        assert.equal(problemOf(operator), null);
      },
    ));

for (const isAdded of [false, true])
  test(`cleanup ${isAdded ? 'deletes an original whose raw line the copy has' : 'keeps the only config with a raw line'}`, () => {
    const line = 'lxc.cgroup2.devices.allow: c 10:200 rwm';
    return atShell({ web: { raw: [line] } }, async (operator) => {
      await play(operator, 'cron', 'run failover web --planned');
      if (isAdded) operator.stage.lab.editConfig(1_000_101, (text) => `${text.trimEnd()}\n${line}\n`);
      const result = await operator.run('proxwarden cleanup web --now');
      assert.equal(result.code, isAdded ? 0 : 4);
      await operator.follow(result, () => operator.stage.labs.containers().length === 1);
      await play(operator, 'expect no vmid 101');
    });
  });

test('the advice leads to a failback although no run has seen the return of the node', () =>
  atShell({}, async (operator) => {
    await play(operator, 'run check', 'kill pve1', 'wait 3m');
    await operator.run('proxwarden failover --node pve1');
    await play(operator, 'revive pve1', 'wait 3m');
    await operator.follow(await operator.run('proxwarden failback web'), () => false);
    assert.equal(operator.placeOf('web'), 'pve1/101');
  }));
