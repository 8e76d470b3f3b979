/** A minute in which no guest can be read only delays or cancels a move. The guest must then run without an operator. */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { loadScenario } from '../../support/harness/scenario.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { carryOut } from '../../support/harness/steps.ts';
import { play } from '../../support/reads/play.ts';
import { SOAK } from '../../support/switches.ts';

/** CI plays the first kind. */
const FAILURES = [
  '500 read failed',
  '500 got timeout',
  '500 ipcc_send_rec[1] failed: Connection refused',
  '595 No route to host',
  'nothing',
].slice(0, SOAK ? undefined : 1);
const MOMENTS = {
  restore: /POST .nodes.\w+.(lxc|qemu) /,
  takeover: /PUT .nodes.pve[23].(lxc|qemu).\d+.config/,
  start: /POST .*status.start/,
};
const FAILS = 'cron; wait 20s; kill pve1';
const LEFT_ALONE =
  'boot hold of pve1 installed; boot hold of pve2 installed; as pve2; cron on pve1 pve2, 2 times; join; ' +
  'kill pve1; cron on pve2, 4 times; join';
const STORIES = [
  ['an automatic failover', 'node-dies', 'web', `${FAILS}; cron 9`],
  ['an automatic failover of a VM', 'vm-planned-move', 'home', `${FAILS}; cron 9`],
  ['an automatic failover with same-vmid', 'same-vmid', 'web', `${FAILS}; cron 9`],
  ['a requested failover', 'node-dies', 'web', `${FAILS}; wait 30s; run failover web; expect exit 0`],
  [
    'a failover on the last of two nodes',
    'keeper-failover',
    'web',
    `${LEFT_ALONE}; run failover --node pve1 --confirm-off pve1; expect exit 0`,
  ],
  ['a planned move', 'node-dies', 'web', 'cron; run failover web --planned --to pve2; cron 6'],
  ['a planned move of a VM', 'vm-planned-move', 'home', 'cron; run failover home --planned; cron 6'],
] as const;

function failReads(stage: Stage, failure: string): undefined {
  const reads = String.raw`/GET .*(lxc|qemu).\d+.(status.current|config)/`;
  for (const step of [`always ${reads} answers ${failure}`, 'in 60s: no faults'])
    stage.sprung(carryOut(stage, step));
}

for (const [name, scenario, guest, steps] of STORIES)
  describe(`${name} outlasts a minute of reads`, () => {
    for (const failure of FAILURES)
      for (const [moment, pattern] of Object.entries(MOMENTS))
        test(`that answer ${failure} after its ${moment}`, async (t) => {
          const fail = t.mock.fn(failReads);
          await play(scenario, [
            (stage) => {
              const spring = (): undefined => fail(stage, failure);
              stage.labs.traps.push({ pattern, times: 1, when: 'after', spring });
            },
            ...steps.split('; '),
            `expect no error of ${guest}`,
            `expect answers ${guest}`,
          ]);
          assert.equal(fail.mock.callCount(), 1);
        });
  });

for (const read of ['cluster.status', 'ha.status.current'])
  test(`a confirmed failover outlasts three minutes in which ${read} hides the new quorum`, () =>
    play('keeper-failover', [
      ...LEFT_ALONE.split('; '),
      `after /SHELL lower-votes/: always /GET .*${read}/ answers 500 read failed`,
      'in 3m: no faults',
      'run failover --node pve1 --confirm-off pve1',
      'expect running web on pve2',
    ]));

for (const nth of [1, 2, 3])
  test(`a failover continues if the votes are lowered after its read ${nth} of the quorum`, async (t) => {
    let reads = 0;
    const lower = t.mock.fn((stage: Stage) => carryOut(stage, 'pvecm expected 1 on pve2'));
    await play('two-nodes-alone', [
      ...loadScenario('two-nodes-alone').steps.filter((_, at, all) => at <= all.indexOf('kill pve1')),
      (stage) => {
        const serve = stage.labs.serve.bind(stage.labs);
        stage.labs.serve = async (node, request, runner) => {
          const response = await serve(node, request, runner);
          const isDue =
            request.path.includes('/ha/status/current') && stage.log.recent().includes('pve1 is fenced');
          if (isDue && (reads += 1) === nth) {
            await lower(stage);
            await stage.clock.sleep(2_000);
          }
          return response;
        };
      },
      'cron 4',
      (stage) => assert.doesNotMatch(stage.finish(), /lower expected votes failed/),
      'expect running web on pve2',
    ]);
    assert.equal(lower.mock.callCount(), 1);
  });
