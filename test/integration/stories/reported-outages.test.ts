/** The report and the example rules show the outage of one of two nodes, although no failure counts without quorum. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as z from 'zod';
import { playHome, type StoryStep } from '../../support/harness/one-guest.ts';
import type { Stage } from '../../support/harness/stage.ts';
import { perform } from '../../support/harness/steps.ts';

const TWO_NODES = { world: { nodes: ['pve1', 'pve2'] } };
const Outage = z.object({ since: z.number(), until: z.number().nullable(), done: z.array(z.string()) });
const Report = z.object({ containers: z.tuple([z.object({ outages: z.array(Outage) })]) });

async function reportOf(stage: Stage, format: string): Promise<string> {
  const path = join(stage.folder, 'report');
  await perform(stage, `run report ${format} --out ${path}`);
  return readFileSync(path, 'utf8');
}

/** Expects web's outages, newest first: the least and most minutes, or `lasts`, and the number of operations. */
function expectOutages(
  ...expected: readonly { minutes: [number, number] | 'lasts'; done: number }[]
): StoryStep {
  return async (stage) => {
    const [{ outages }] = Report.parse(JSON.parse(await reportOf(stage, '--json'))).containers;
    assert.deepEqual(
      outages.map(({ until, done }) => [until === null, done.length]),
      expected.map(({ minutes, done }) => [minutes === 'lasts', done]),
    );
    for (const [index, { since, until }] of outages.entries()) {
      const range = expected[index]?.minutes;
      const minutes = ((until ?? since) - since) / 60_000;
      if (Array.isArray(range)) assert.ok(minutes >= range[0] && minutes <= range[1], `${minutes} min`);
    }
    const metrics = await reportOf(stage, '--format prometheus');
    const ratio = Number(/availability_ratio\{.*window="week"\} (\S+)/.exec(metrics)?.[1]);
    assert.ok(expected.length === 0 ? ratio === 1 : ratio < 0.7, `availability ${ratio}`);
  };
}

/** Expects whether an example rule about the health of a guest has its condition in the metrics. */
function expectRule(isMet: boolean): StoryStep {
  return async (stage) => {
    const metrics = await reportOf(stage, '--format prometheus');
    const verdict = /container_verdict\{.*(verdict="[\w-]+")\} 1/.exec(metrics)?.[1] ?? assert.fail(metrics);
    const rules = readFileSync('inventory/example/prometheus/rules.yml', 'utf8');
    assert.equal(rules.includes(`proxwarden_container_verdict{${verdict}} == 1`), isMet, verdict);
  };
}

const OUTAGE = ['cron 3', 'kill pve1', 'cron 12'];

test('an outage is listed while it lasts, and ends with its failover', () =>
  playHome(TWO_NODES, [
    'cron',
    expectRule(false),
    ...OUTAGE,
    expectOutages({ minutes: 'lasts', done: 0 }),
    expectRule(true),
    'pvecm expected 1 on pve2',
    'wait 20s',
    'run failover --node pve1 --confirm-off pve1 --yes',
    'expect exit 0',
    'cron 3',
    expectOutages({ minutes: [11, 15], done: 1 }),
    expectRule(false),
  ]));

test('an outage ends with the return of its node', () =>
  playHome({ ...TWO_NODES, config: { onboot: '1' } }, [
    ...OUTAGE,
    'revive pve1',
    'cron 5',
    expectOutages({ minutes: [11, 15], done: 0 }),
  ]));

test('an outage that also counts once the quorum is back is listed once', () =>
  playHome(TWO_NODES, [
    ...OUTAGE,
    'pvecm expected 1 on pve2',
    'cron 5',
    expectOutages({ minutes: 'lasts', done: 0 }),
  ]));

test('an outage over midnight is listed once', () =>
  playHome({ ...TWO_NODES, config: { onboot: '1' } }, [
    'wait 11h50m',
    ...OUTAGE,
    'revive pve1',
    'cron 5',
    expectOutages({ minutes: [11, 15], done: 0 }),
  ]));

for (const [why, ...steps] of [
  ['the other node fails', 'kill pve2'],
  ['the guest is in maintenance', 'run maintenance web --for 2h', 'kill pve1'],
  ['the ProxWarden host is cut off', 'runner cut'],
])
  test(`there is no outage if ${why}`, () =>
    playHome(TWO_NODES, ['cron 3', ...steps, 'cron 12', expectOutages()]));
