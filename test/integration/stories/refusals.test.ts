/** A refusal names each cause once, each obstacle on its own line, and no remedy twice. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutRepeats } from '../../../lib/decide/refusal.ts';
import { shellStep, toRun } from '../../../lib/model/steps/steps.ts';
import { adviceViolations } from '../../support/harness/advice-rule.ts';
import { playHome } from '../../support/harness/one-guest.ts';

const WITH_DB = {
  world: {
    containers: [{ vmid: 102, name: 'db', node: 'pve1', serves: ['http 10.0.0.102:80'] }],
    backups: [
      { vmid: 101, age: '4h' },
      { vmid: 102, age: '4h' },
    ],
  },
  more: "  db: { vmid: 102, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.102/'] }",
};

for (const [route, selection, obstacles] of [
  ['/access/permissions', 'web', 2],
  ['/access/permissions', '--node pve1', 3],
  ['/cluster/ha/resources', '--node pve1', 2],
] as const)
  test(`failover ${selection} lists a pause and the failure of ${route}`, () =>
    playHome(WITH_DB, [
      'default output',
      'cron',
      'kill pve1',
      'cron 3',
      'run pause',
      `always /GET ${route.replaceAll('/', '.')}/ answers 501 Method 'GET ${route}' not implemented`,
      `run failover ${selection} --confirm-off pve1`,
      'expect exit 4',
      async (stage) => {
        const log = stage.finish();
        const [pause, ...reads] = log.match(/(?<= err +- ).*/g) ?? [];
        assert.match(pause ?? '', /paused by/);
        assert.equal(reads.length, obstacles - 1);
        for (const line of reads) {
          assert.equal(line.split(route).length, 2, line);
          assert.doesNotMatch(line, /cannot read/);
        }
        assert.deepEqual(await adviceViolations(log), []);
      },
    ]));

test('a clause is given once: a first step early, and a last step late', () => {
  for (const [steps, expected] of [
    [['wait', 'wait'], ['wait']],
    [
      ['fix a; wait', 'wait'],
      ['fix a', 'wait'],
    ],
    [
      ['fix a; retry', 'fix b; retry'],
      ['fix a', 'fix b; retry'],
    ],
    [
      ['fix a; move db', 'fix a; move web'],
      ['fix a; move db', 'move web'],
    ],
    [
      [toRun(shellStep('a; b', 'none')), toRun(shellStep('a; c', 'none'))],
      [toRun(shellStep('a; b', 'none')), toRun(shellStep('a; c', 'none'))],
    ],
  ] as const)
    assert.deepEqual(withoutRepeats(steps), expected);
});

test('the rule for all logs finds a remedy that is given twice', async () => {
  const log = ['$     proxwarden failover web', 'err   → unpause; wait', 'err   → wait', 'exit  4'];
  assert.deepEqual(await adviceViolations(log.map((line) => `+0m00s    ${line}`).join('\n')), [
    '9: `proxwarden failover web` advises twice: wait',
  ]);
});
