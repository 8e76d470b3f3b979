import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createEstimator } from '../../../../lib/decide/times/estimates.ts';
import { forecast, totalText, type Forecast } from '../../../../lib/decide/times/forecast.ts';
import type { FailoverAction } from '../../../../lib/model/decision.ts';
import type { Operation } from '../../../../lib/model/operation.ts';
import { at, NOW } from '../../../support/decide/parts.ts';
import { World } from '../../../support/decide/world.ts';
import { MB, restored } from '../../../support/times/journals.ts';

const GB = 1_000 * MB;
const SIZES = { cloud: 100, wiki: 8, web: 2 };

function actionOf(container: keyof typeof SIZES, patch: Partial<FailoverAction> = {}): FailoverAction {
  return {
    container,
    mode: 'by-hand',
    from: at('pve1/101@0'),
    target: { cluster: 'home', node: 'pve2' },
    alternatives: [],
    vmid: 1_000_101,
    epoch: 1,
    volid: 'nas:backup/x.tar.zst',
    backupAt: NOW,
    sourceAlive: false,
    fence: [],
    retire: 'ha-guard',
    takes: { memory: null, disks: {}, backups: 'nas', bytes: SIZES[container] * GB },
    ...patch,
  };
}

const ALL = [actionOf('cloud'), actionOf('web'), actionOf('wiki')];
const MEASURED = [restored('other', 100)];

function forecastOf(
  waiting: readonly FailoverAction[],
  { journals = MEASURED, running = [] as Operation[], now = NOW } = {},
): Forecast {
  const world = new World(['pve1', 'pve2']);
  for (const name of Object.keys(SIZES)) world.has({ name, checks: [] }, null);
  return forecast(
    { inventory: world.inventory, estimator: createEstimator(journals), running, now },
    waiting,
  );
}

function seconds({ guests }: Forecast, time: 'upInMs' | 'downMs' = 'upInMs'): string {
  return guests.map((guest) => `${guest.container} ${Math.round(guest[time] / 1000)}`).join(', ');
}

test("each guest's time includes the restores before it", () => {
  const times = forecastOf(ALL);
  assert.equal(seconds(times), 'web 21, wiki 102, cloud 1103');
  assert.equal(totalText(times), 'This takes about 19 min in all.');
  const elsewhere = actionOf('cloud', { target: { cluster: 'home', node: 'pve3' } });
  assert.equal(seconds(forecastOf([elsewhere, actionOf('wiki')])), 'wiki 81, cloud 1001');
});

test('a first recovery gets times too, which are marked as assumed', () => {
  const times = forecastOf(ALL, { journals: [] });
  assert.equal(
    totalText(times),
    'This takes about 21 min in all, if your disks and network have a typical speed.',
  );
});

test('a restore in progress counts with its remaining time', () => {
  const op = { ...restored('cloud', 100), kind: 'failover', action: actionOf('cloud') } as const;
  const steps = op.steps.map(({ task, ...step }) => ({
    ...step,
    task: task && { ...task, exitstatus: null, endedAt: undefined },
  }));
  const running = [{ ...op, steps }];
  assert.equal(seconds(forecastOf(ALL, { running, now: NOW + 600_000 })), 'cloud 401, web 422, wiki 503');
});

test("a failback's downtime has its stop, backup and restore, but neither the queue nor the original's archive", () => {
  const archive = { storage: 'nas', acceptedLosses: [], testOn: { node: 'pve2', storage: 'local' } };
  const back = { mode: 'planned', sourceAlive: true, volid: null, ownVmid: { over: null, archive } } as const;
  const times = forecastOf([actionOf('web', back), actionOf('wiki', back)]);
  assert.equal(seconds(times, 'downMs'), 'web 51, wiki 168');
  assert.equal(seconds(times), 'web 92, wiki 418');
});
