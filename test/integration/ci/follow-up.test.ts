/** A scheduled job follows up a failure itself, because the next one may be hours away. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openOperations } from '../../../lib/state/operations.ts';
import { EXIT } from '../../../lib/util/errors.ts';
import { pollUntilDecided } from '../../../scripts/ci/check-and-failover.ts';
import { AUTOMATIC, playHome, type Home } from '../../support/harness/one-guest.ts';
import { plain, type Start } from '../../support/harness/programs.ts';

interface Case {
  readonly home: Home;
  readonly steps: readonly string[];
  readonly seconds: readonly [min: number, max: number];
  readonly operations?: readonly string[];
  readonly mail?: RegExp;
  readonly undecided?: readonly string[];
}

const entry = "interval: 10s, checks: [http: 'http://10.0.0.101/']";
const home = { ...AUTOMATIC, entry };

const CASES: Readonly<Record<string, Case>> = {
  'polls once while all is well': { home, steps: [], seconds: [0, 10] },
  'polls once during a maintenance': {
    home,
    steps: ['run maintenance web --for 1h', 'break web'],
    seconds: [0, 10],
  },
  'ends when a failover starts': { home, steps: ['kill pve1'], seconds: [90, 200], operations: ['failover'] },
  'ends when the owner must act': { home: { entry }, steps: ['kill pve1'], seconds: [90, 200], mail: /down/ },
  'ends with the alert for an observed guest': {
    home: { entry: `${entry}, mode: observe` },
    steps: ['break web'],
    seconds: [90, 200],
    mail: /down/,
  },
  'alerts if a grace period outlasts it': {
    home: { ...home, entry: `${entry}, serviceGrace: 20m` },
    steps: ['break web'],
    seconds: [300, 330],
    mail: /Failing checks: web/,
    undecided: ['web'],
  },
};

/** Runs the job's commands in this process, on the virtual clock. */
function runJob(start: Start): ReturnType<typeof pollUntilDecided> {
  const flags = start.argv.slice(1);
  const valueOf = (flag: string): string => flags[flags.indexOf(flag) + 1] ?? '';
  const run = async (words: readonly string[]) => {
    const exit = await plain({ ...start, argv: [...words, ...flags] });
    const code = Object.values(EXIT).find((known) => known === exit) ?? EXIT.failed;
    return { code, stdout: '', stderr: '', text: '' };
  };
  const env = Object.fromEntries(
    Object.entries(start.runtime.env).map(([name, value]) => [name, value ?? '']),
  );
  return pollUntilDecided(
    { ...start, env },
    Object.assign(run, { inventory: valueOf('--inventory'), state: valueOf('--state') }),
  );
}

for (const [title, { steps, seconds, operations = [], mail, undecided = [], ...given }] of Object.entries(
  CASES,
))
  test(`a scheduled job ${title}`, () =>
    playHome(given.home, [
      'cron 1',
      'wait 2h',
      ...steps,
      async (stage) => {
        const { clock } = stage;
        const startedAt = clock.now();
        stage.program = async (start) => {
          stage.program = plain;
          const polled = await runJob(start);
          const took = (clock.now() - startedAt) / 1000;
          assert.ok(took >= seconds[0] && took <= seconds[1], `${took} s`);
          assert.deepEqual(polled.undecided, undecided);
          return polled.code;
        };
        await stage.command(['check-and-failover']);
        await stage.join();
        const journals = openOperations(stage.stateOf(stage.who), { clock }).list().operations;
        assert.deepEqual(
          journals.map(({ kind }) => kind),
          operations,
        );
        if (mail !== undefined) assert.match(stage.mails.map(({ subject }) => subject).join('\n'), mail);
      },
    ]));
