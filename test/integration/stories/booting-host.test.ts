/** On all nodes, one host that cannot see the cluster is no reason to report that nobody monitors the guests. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LabUnreachable } from '../../../lib/lab/types.ts';
import { inSickHome } from '../../faults/random/sick-node/home.ts';

for (const [blind, alerts] of [
  [['pve3'], 0],
  [['pve2', 'pve3'], 1],
] as const)
  test(`during an outage, no API responds to ${blind.join(' and ')}: ${alerts} alerts about monitoring`, () =>
    inSickHome({ guests: 1, setup: 'init' }, async (home) => {
      await home.step('kill pve1');
      await home.minutes(6);
      const { labs } = home.stage;
      const serve = labs.serve.bind(labs);
      labs.serve = (node, request, runner) =>
        blind.some((host) => host === runner?.node)
          ? Promise.reject(new LabUnreachable(node, 'refused'))
          : serve(node, request, runner);
      await home.minutes(2);
      assert.equal(home.inbox.filter(({ title }) => title.includes('cannot monitor')).length, alerts);
    }));
