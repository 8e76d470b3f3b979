/** `status` shows every kind of condition that raises an alert. */

import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { CONDITION_KINDS, conditionOf, type ConditionKind } from '../../../lib/model/conditions.ts';
import { emptyGuestState } from '../../../lib/model/state/empty-state.ts';
import type { State } from '../../../lib/model/state/state.ts';
import { writeObservation } from '../../../lib/state/observation.ts';
import { openState } from '../../../lib/state/store.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { inProcess } from '../../e2e/in-process.ts';
import { world } from '../../unit/decide/world.ts';
import { tempFolder } from '../observe/probe-helpers.ts';

const NOW = systemClock.now();
const SUSPENSION = { since: NOW, until: null, by: 'root', reason: '' };

/** The kinds that `status` reads itself, with their cause. Null: the cause is outside the state, and has its own test. */
const CAUSES: Partial<Record<ConditionKind, readonly [raise: (state: State) => void, shown: RegExp] | null>> =
  {
    'stopped-by-hand': [
      ({ containers }) => {
        const verdict = { kind: 'stopped-by-hand', reason: 'stopped manually' } as const;
        containers['dns'] = { ...emptyGuestState(), verdict, stoppedByHand: 'root' };
      },
      /dns .*stopped-by-hand/,
    ],
    jobs: [
      ({ containers }) => {
        containers['dns'] = {
          ...emptyGuestState(),
          coverage: { vmid: 101, at: NOW, problem: 'no job has 101' },
        };
      },
      /no job has 101/,
    ],
    off: [
      ({ fenced }) => void (fenced['home/pve1'] = { at: NOW, othersOnline: [], offAt: NOW }),
      /powered off by ProxWarden/,
    ],
    paused: [(state) => void (state.paused = SUSPENSION), /paused by root/],
    maintenance: [({ maintenance }) => void (maintenance['dns'] = SUSPENSION), /dns is in maintenance/],
    'maintenance mode': [() => undefined, /pve2.*maintenance/],
    sync: null,
    inventory: null,
  };

for (const kind of CONDITION_KINDS.filter((each) => CAUSES[each] !== null))
  test(`status shows the condition "${kind}"`, async (t) => {
    const dir = tempFolder(t);
    const key = `${kind} subject`;
    const cause =
      conditionOf(key)?.inStatus === 'top' ? undefined : (CAUSES[kind] ?? assert.fail('no cause'));
    await openState(dir, { clock: systemClock }).update((state) => {
      state.lastRunAt = NOW;
      state.needs[key] = { since: NOW, toldAt: NOW, container: null, title: 'its title', text: '' };
      cause?.[0](state);
    });
    const seen = world().dies('pve1');
    seen.node('pve2').maintenance = kind === 'maintenance mode';
    writeObservation(dir, { ...seen.observation, at: NOW });
    const { stdout } = await inProcess([
      'status',
      '--state',
      dir,
      '--inventory',
      resolve('inventory/example'),
    ]);
    assert.match(stdout, cause?.[1] ?? /^its title/);
  });
