/** Tests what the report after the first week counts as an outage, and where it advises automatic failover. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mayFailOverUnattended } from '../../../lib/features/doctor/decide/unattended.ts';
import { trialReport, type Trial } from '../../../lib/features/doctor/tell/trial-week.ts';
import type { FenceConfig } from '../../../lib/model/inventory/fence.ts';
import { textOf } from '../../../lib/util/advice.ts';
import { HTTP_FENCE } from '../../support/decide/node-parts.ts';
import { containerOf, MINUTE, NOW } from '../../support/decide/parts.ts';
import { World } from '../../support/decide/world.ts';
import { operation } from '../../support/times/journals.ts';

const QUIET: Trial = {
  events: [],
  journals: [],
  alarms: [],
  unattended: new Set(),
  guests: [containerOf()],
  tested: new Set(['dns']),
  ifNodeDies: {},
  since: NOW,
};

const trialText = (trial: Trial): string => trialReport(trial).text;

test('counts a failover once, whether or not this node has logged the outage', () => {
  const op = operation({ container: 'dns' });
  const data = { ...op.data, detectedAt: NOW, verifiedAt: NOW + 9 * MINUTE };
  const journals = [{ ...op, kind: 'failover', status: 'done', createdAt: NOW + MINUTE, data } as const];
  const logged = {
    at: NOW,
    kind: 'availability',
    container: 'dns',
    text: '',
    since: NOW,
    until: data.verifiedAt,
  };
  for (const events of [[], [logged]])
    assert.match(
      trialText({ ...QUIET, journals, events }),
      /^1 outage since .*: dns for 9 min \(failed over\)\./,
    );
  const late = { ...logged, uncountedMs: 25 * MINUTE };
  assert.match(trialText({ ...QUIET, events: [late] }), /dns for up to 34 min/);
  assert.match(
    trialText({ ...QUIET, journals, since: NOW + 10 * MINUTE }),
    /^No guest was failed over since \d{4}-\d\d-\d\d \d\d:10\./,
  );
});

test('mentions the outages that this node has not logged, and advises nothing after an unwatched one', () => {
  const reports = ['dns', null].map((container) =>
    trialReport({
      ...QUIET,
      unattended: new Set(['home']),
      alarms: [{ container, since: NOW, until: NOW + 9 * MINUTE }],
    }),
  );
  assert.match(reports[0]?.text ?? '', /^1 outage .*: dns for about 9 min\./);
  assert.match(reports[1]?.text ?? '', /^1 outage .*: 9 min in which ProxWarden could not watch/);
  assert.deepEqual(
    reports.map(({ next }) => next !== undefined),
    [true, false],
  );
});

test('advises automatic failover only where it can work', () => {
  assert.doesNotMatch(trialText(QUIET), /`/);
  assert.match(
    textOf(trialReport({ ...QUIET, unattended: new Set(['home']) }).next ?? ''),
    /`proxwarden init --auto`/,
  );
  const two = { standalone: false, nodes: ['pve1', 'pve2'] };
  const qdevice = { state: 'Connected', host: '10.0.0.5' };
  const layouts = [
    [true, { ...two, nodes: ['pve1', 'pve2', 'pve3'] }, [], false],
    [true, { ...two, qdevice }, [], false],
    [false, two, [], false],
    [false, two, [HTTP_FENCE], false],
    [false, two, [], true],
    [true, two, [HTTP_FENCE], true],
    [false, { standalone: true, nodes: ['pve1'] }, [], false],
    [true, { standalone: true, nodes: ['pve1'] }, [HTTP_FENCE], false],
  ] satisfies [boolean, unknown, FenceConfig[], boolean][];
  for (const [index, [expected, layout, fence, lowersVotes]] of layouts.entries()) {
    const world = new World(layout.nodes);
    for (const node of layout.nodes) world.fences[node] = fence;
    const nodes = world.inventory.clusters['home']?.nodes ?? {};
    const cluster = { nodes, lowerVotes: lowersVotes ? 'after-fence' : undefined } as const;
    assert.equal(mayFailOverUnattended(cluster, layout), expected, `layout ${index}`);
  }
});
