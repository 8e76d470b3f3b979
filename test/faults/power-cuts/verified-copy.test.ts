/** The target loses power after its copy has passed the checks, and before the copy has `onboot`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { play } from '../../support/reads/play.ts';

for (const [name, meanwhile, isStarted] of [
  ['starts its verified copy again after a boot', [], true],
  [
    'does not start a copy that was retired meanwhile',
    ['api PUT /nodes/pve2/lxc/1000101/config tags=proxwarden-retired'],
    false,
  ],
] as const)
  test(`a resumed move ${name}`, () =>
    play('node-dies', [
      'cron',
      'before /PUT .*1000101.config.*onboot=1/: runner dies',
      'run failover web --planned --to pve2',
      'expect exit killed',
      'api PUT /nodes/pve2/lxc/1000101/config onboot=0',
      'kill pve2',
      'wait 1m',
      'revive pve2',
      'wait 3m',
      ...meanwhile,
      'run failover web --resume OP',
      'expect said /resumed/',
      isStarted ? 'expect running web on pve2' : 'expect nothing runs of web',
      (stage) => assert.equal(/start.*after boot/.test(stage.finish()), isStarted),
    ]));
