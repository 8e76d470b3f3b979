/** Both runs of the workflow `failover` on the remaining node of two, which has no quorum. */

import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { clusterOf, type Play } from './cluster.ts';
import { failoverJob, type JobResult } from './job.ts';

const RECOVERED = ['expect running web on pve2', 'expect running db on pve2', 'expect onboot 101 off'];
const NOT_LOWERED = 'expect 0 calls of /lower-votes/';
const ONE_RESTORE = 'expect 1 calls of /POST .nodes.pve2.lxc /';

interface Planned {
  readonly play: Play;
  readonly shown: JobResult;
  readonly execute: (inputs?: Readonly<Record<string, string>>) => Promise<JobResult>;
}

async function planFor({ stage }: Play): Promise<Omit<Planned, 'play'>> {
  const shown = await failoverJob(stage, 'pve2', { NODE: 'pve1' });
  assert.ok(shown.code === 0 && shown.plan !== undefined, shown.log);
  const inputs = { NODE: 'pve1', PLAN: shown.plan, CONFIRM: /confirm `(.*?)`/.exec(shown.log)?.[1] ?? '' };
  return { shown, execute: (other) => failoverJob(stage, 'pve2', { ...inputs, ...other }) };
}

async function plannedOutage(t: TestContext): Promise<Planned> {
  const play = await clusterOf(t, 2);
  await play('kill pve1', 3);
  return { play, ...(await planFor(play)) };
}

function assertResult({ code, log }: JobResult, expected: number, pattern: RegExp): void {
  assert.equal(code, expected, log);
  assert.match(log, pattern);
}

test('two runs recover the guests, and a repeated job restores nothing', async (t) => {
  const { play, shown, execute } = await plannedOutage(t);
  assert.match(shown.log, /lower the expected votes on pve2[^]*confirm `pve1 is off`/);
  await play(NOT_LOWERED, 2);
  assertResult(await execute(), 0, /web is running on pve2/);
  await play(...RECOVERED, ONE_RESTORE);
  for (const wait of ['wait 1m', 'wait 1h']) {
    await play(wait, 1);
    const repeated = await execute();
    assertResult(repeated, 4, /has already been executed for web/);
    assert.doesNotMatch(repeated.log, /empty plan field|stale/);
  }
  await play(ONE_RESTORE, 'expect 1 calls of /lower-votes/', 'revive pve1', 4, ...RECOVERED);
});

const REFUSALS: Readonly<
  Record<string, { steps?: (string | number)[]; confirm?: string; code: number; says: RegExp }>
> = {
  'the confirmation is missing': { confirm: '', code: 2, says: /enter the confirmation/ },
  'only the name is typed': { confirm: 'pve1', code: 2, says: /requires the confirmation that/ },
  'the other node is confirmed': { confirm: 'pve2 is off', code: 2, says: /requires the confirmation that/ },
  'the plan has expired': { steps: ['wait 30m', 1], code: 4, says: /has expired/ },
  'the node is back': { steps: ['revive pve1', 4], code: 4, says: /pve1 has responded/ },
  'it is a later outage': { steps: ['revive pve1', 4, 'kill pve1', 3], code: 4, says: /pve1 has responded/ },
  'the remaining node has rebooted': {
    steps: ['kill pve2', 'wait 1m', 'revive pve2', 4],
    code: 4,
    says: /pve2 has rebooted since[^]*`proxwarden failover --node pve1` at a terminal/,
  },
  'a guest responds': { steps: ['at 10.0.0.101:80 ok'], code: 4, says: /situation has changed/ },
  'its backup is out of reach': { steps: ['unmount nas from pve2'], code: 4, says: /situation has changed/ },
};
for (const [name, { steps = [], confirm = 'pve1 is off', code, says }] of Object.entries(REFUSALS))
  test(`the second run leaves the votes if ${name}`, async (t) => {
    const { play, execute } = await plannedOutage(t);
    await play(...steps);
    assertResult(await execute({ CONFIRM: confirm }), code, says);
    await play(1, NOT_LOWERED, 'expect copies web 1');
  });

test('a node that has booted alone gets no plan, and the named command works', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve1', 3, 'kill pve2', 'wait 1m', 'revive pve2', 4);
  const shown = await failoverJob(play.stage, 'pve2', { NODE: 'pve1' });
  assert.equal(shown.plan, undefined);
  assertResult(shown, 3, /booted without quorum.*`proxwarden failover --node pve1`/);
  await play(NOT_LOWERED, 'answer no', 'answer yes', 'run failover --node pve1', ...RECOVERED);
});

test('a job for guests names the input that works without quorum', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve1', 3);
  const shown = await failoverJob(play.stage, 'pve2', { GUESTS: 'web' });
  assert.equal(shown.plan, undefined);
  assertResult(shown, 5, /enter the failed `node`/);
});

for (const [failure, fault] of Object.entries({
  'cannot lower the votes': 'always /SHELL lower-votes/ answers nothing',
  'is killed after it has lowered the votes': 'after /SHELL lower-votes/: runner dies',
}))
  for (const plan of ['the same', 'a new'])
    test(`a job that ${failure} is repeated with ${plan} plan`, async (t) => {
      const { play, execute } = await plannedOutage(t);
      await play(fault);
      assert.equal((await execute()).code, 1);
      await play('no faults', 1, 'expect nothing runs of web');
      const again = plan === 'a new' ? (await planFor(play)).execute : execute;
      assertResult(await again(), 0, /web is running on pve2/);
      await play(...RECOVERED, ONE_RESTORE);
    });

test('the command that a dry run prints executes its plan', async (t) => {
  const play = await clusterOf(t, 2);
  await play('kill pve1', 3, 'as pve2', 'run failover --node pve1 --confirm-off pve1 --dry-run');
  const printed = /`proxwarden (failover [^`]*--plan [^`]*)`/.exec(play.stage.finish())?.[1] ?? '';
  const command = printed.replace('plan#1', 'PLAN');
  await play(`run ${command} --dry-run`, 'expect exit 3', NOT_LOWERED, `run ${command}`, ...RECOVERED);
});
