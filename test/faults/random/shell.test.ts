/**
 * Invariant 30: an operator runs single steps without any scheduled run, interrupts them, and follows the advice.
 *   SEED=7,8 replays stories, and RUNS=200 plays new ones.
 */

import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import fc from 'fast-check';
import { DrawnFaults } from '../../support/harness/armed.ts';
import { RUNS, SEED } from '../../support/switches.ts';
import { atShell, type Interruption, type Operator } from './shell/operator.ts';

const SAMPLE = [2, 4, 5, 6, 8, 9, 106, 130, 858666191, 317118706];

const IS_OFF = 'web is off when pve1 fails';

interface Fault {
  readonly begin: readonly string[];
  /** What the operator repairs if the advice does not get the guests back. */
  readonly repair?: readonly string[];
}

const FAULTS: Readonly<Record<string, Fault>> = {
  none: { begin: [] },
  'two hours pass': { begin: ['wait 2h'] },
  'pve1 fails': { begin: ['kill pve1', 'wait 3m'] },
  'web crashes': { begin: ['crash of web'] },
  'web fails on pve1': { begin: ['break web on pve1'], repair: ['fix web'] },
  'web fails everywhere': { begin: ['break web'], repair: ['fix web'] },
  'no copy works': {
    begin: ['break web on pve2', 'break web on pve3', 'kill pve1', 'wait 3m'],
    repair: ['fix web'],
  },
  'no copy starts': {
    begin: ['pve2', 'pve3'].map((node) => `each start of 101 on ${node} fails with startup failed`),
    repair: ['tasks well'],
  },
  'restores fail': { begin: ['each restore of 101 fails with write error'], repair: ['tasks well'] },
  'the NAS is full': { begin: ['fill nas'], repair: ['drain nas'] },
  'the NAS is away': { begin: ['unmount nas'], repair: ['mount nas'] },
  'a response is lost': { begin: ['1 times /^POST/ answers lost'], repair: ['no faults'] },
  'web ignores its shutdown': { begin: [] },
  [IS_OFF]: {
    begin: ['stop of web by hand', 'run check --count', 'kill pve1', 'wait 3m'],
  },
};

const COMMANDS = [
  'check --count',
  'decide',
  'backup web',
  'restore web --start',
  'restore web --to pve2 --vmid 901',
  'failover web',
  'failover web --planned',
  'failover web --planned',
  'failover --node pve1',
  'failback web',
  'failback web',
  'cleanup web --now',
];

const interruptions: fc.Arbitrary<Interruption> = fc.record({
  by: fc.constantFrom('Ctrl-C', 'kill'),
  after: fc.integer({ min: 1, max: 12 }),
  of: fc.constantFrom('writes', 'calls', 'seconds'),
});

const stories = fc.record({
  nodes: fc.constantFrom(2, 3),
  isVm: fc.boolean(),
  isLarge: fc.constantFrom(false, false, false, true),
  hasDb: fc.boolean(),
  start: fc.constantFrom('check', 'check --count', 'check-and-failover'),
  episodes: fc.array(
    fc.record({
      fault: fc.constantFrom('none', 'none', 'none', ...Object.keys(FAULTS)),
      command: fc.constantFrom(...COMMANDS),
      interruption: fc.option(interruptions, { freq: 3, nil: undefined }),
      /** What the operator runs after an interruption, whose message they may not have seen. */
      next: fc.constantFrom('status', 'check', 'the same', 'failback web'),
      checksAll: fc.boolean(),
    }),
    { minLength: 3, maxLength: 3 },
  ),
});
type Episode = (typeof stories extends fc.Arbitrary<infer Story> ? Story : never)['episodes'][number];

async function begin(operator: Operator, fault: string): Promise<void> {
  const { stage } = operator;
  if (fault === IS_OFF && operator.placeOf('web')?.startsWith('pve1/') !== true) return;
  for (const step of FAULTS[fault]?.begin ?? [])
    if (stage.labs.nodes().length === 3 || !step.includes('pve3')) await operator.step(step);
  if (fault === 'web ignores its shutdown')
    stage.lab.failTasks(({ type }) =>
      type.endsWith('shutdown')
        ? {
            error: type.startsWith('vz') ? 'container did not stop' : 'VM quit/powerdown failed',
            afterMs: 60_000,
          }
        : undefined,
    );
}

/** Follows the advice for each guest that is down or has an unfinished operation. */
async function recover(operator: Operator, isFaulty: boolean): Promise<void> {
  for (const name of operator.names) {
    const isBusy = (): boolean => operator.unfinished().some(({ container }) => container === name);
    const isDone = (): boolean => operator.serves(name) && !isBusy();
    if (isBusy())
      await operator.follow(await operator.run(`proxwarden status ${name}`), () => !isBusy(), isFaulty);
    if (isDone()) continue;
    const last = await operator.follow(await operator.run(`proxwarden failover ${name}`), isDone, isFaulty);
    assert.ok(
      isDone() || isFaulty,
      `30: nothing is left to repair, but the advice ends with \`${last.command}\``,
    );
  }
}

async function play(
  operator: Operator,
  { fault, command, interruption, next, checksAll }: Episode,
): Promise<void> {
  const { repair } = FAULTS[fault] ?? {};
  await begin(operator, fault);
  await operator.compareHealth(checksAll ? [] : ['web']);
  const before = operator.interruptions;
  const result = await operator.run(`proxwarden ${command}`, interruption);
  if (operator.interruptions > before)
    await operator.run(`proxwarden ${next === 'the same' ? command : next}`);
  else if (result.code !== 0)
    await operator.follow(result, () => false, repair !== undefined || !operator.isOn('pve1'));
  if (
    fault === IS_OFF &&
    !operator.isOn('pve1') &&
    !operator.serves('web') &&
    operator.unfinished().length === 0
  ) {
    if (operator.stage.labs.nodes().length === 2) await operator.run('pvecm expected 1');
    const { output } = await operator.run('proxwarden failover --node pve1');
    assert.ok(output.includes('`proxwarden failover web`'), '30: no command is named for the stopped guest');
  }
  await recover(operator, repair !== undefined);
  if (!operator.isOn('pve1')) {
    await operator.step('revive pve1');
    await operator.step('wait 3m');
    if (fault === 'no copy works') await returnToOriginal(operator);
  }
  for (const step of [...(repair ?? []), 'tasks well', 'wait 1m']) await operator.step(step);
  await recover(operator, false);
}

/** The copy is beyond repair, so the advice has to lead to pve1. */
async function returnToOriginal(operator: Operator): Promise<void> {
  if (operator.serves('web') || operator.unfinished().length > 0) return;
  const restores = (): number =>
    operator.stage.labs.calls.filter((call) => /^POST \S+\/(lxc|qemu) /.test(call)).length;
  const before = restores();
  const { current, lastHealthyAt } = operator.stage.state().containers['web'] ?? {};
  // A copy that has worked before has the newest data.
  if (current == null || current.node === 'pve1' || (lastHealthyAt ?? 0) >= current.since) return;
  await operator.follow(await operator.run('proxwarden failback web'), () => operator.serves('web'));
  assert.deepEqual(
    [operator.serves('web'), restores()],
    [true, before],
    '30: web has not returned to its original',
  );
}

const drawn = new DrawnFaults();
const seeds =
  SEED?.split(',').map(Number) ??
  (RUNS === undefined ? SAMPLE : Array.from({ length: Number(RUNS) }, () => randomInt(2 ** 31)));
for (const seed of seeds)
  for (const { episodes, start, ...layout } of fc.sample(stories, { seed, numRuns: 1, unbiased: true }))
    test(`SEED=${seed}: ${episodes.map(({ fault, command }) => `${fault}, ${command}`).join('; ')}`, (t) =>
      drawn.play(() =>
        atShell(layout, async (operator) => {
          await operator.run(`proxwarden ${start}`);
          for (const episode of episodes) await play(operator, episode);
          await operator.compareHealth([]);
          if (RUNS !== undefined) t.diagnostic(`SEED=${seed}: ${operator.interruptions} interruptions`);
        }),
      ));

/** A drawn command is often refused before its interruption. */
if (seeds === SAMPLE)
  test('a move and its failback, interrupted after a call', () =>
    drawn.play(() =>
      atShell({}, async (operator) => {
        for (const [command, by] of [
          ['failover web --planned', 'kill'],
          ['failback web', 'Ctrl-C'],
        ] as const) {
          const interruption = { by, after: 3, of: 'calls' } as const;
          await play(operator, { fault: 'none', command, interruption, next: 'the same', checksAll: true });
        }
        assert.deepEqual([operator.interruptions, operator.placeOf('web')], [2, 'pve1/101']);
      }),
    ));
if (seeds === SAMPLE) test('each kind of fault has fired', () => drawn.assertEachKindFired());
// About a quarter do, since many commands are refused before their interruption.
else test('enough drawn faults have fired', (t) => drawn.assertEnoughFired(t, 1 / 10));
