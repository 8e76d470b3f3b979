/**
 * Cuts the power between every two system calls of all state writes. All synced data must survive, a file that was
 * being written must be the old or the new version, and the next run must be able to continue.
 */

import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { emptyGuestState } from '../../../lib/model/state/empty-state.ts';
import { readDays, updateDay } from '../../../lib/state/history/availability.ts';
import { appendEvents, EVENTS_MAX_BYTES, readEvents } from '../../../lib/state/history/events.ts';
import { openOperations } from '../../../lib/state/operations.ts';
import { loadPlan, savePlan } from '../../../lib/state/plans.ts';
import { lastObservation, writeObservation } from '../../../lib/state/polls/observation.ts';
import { openState } from '../../../lib/state/store.ts';
import { systemClock } from '../../../lib/util/clock.ts';
import { scratchFolder } from '../../scratch.ts';
import { count } from '../../support/contract/count.ts';
import { draftOperation } from '../../support/state/fixtures.ts';
import { PowerCut, REMAINS } from './power-cut.ts';

const deps = { clock: systemClock };
const IDS = ['op-20260101T000000-000001', 'op-20260101T000000-000002'];

/** The content that must be found: for each file, the last promised version, or the one that is being written; null: none yet. */
interface Promised {
  /** `lastRunAt`. */
  runs: readonly (number | null)[];
  readonly attempts: Map<string, readonly (number | null)[]>;
  events: number;
  plans: readonly string[];
  /** A cache, so any version or none. */
  observation: readonly (number | null)[];
}

async function assertFound(dir: string, promised: Promised): Promise<void> {
  const state = openState(dir, deps);
  assert.ok(promised.runs.includes(state.read().lastRunAt), `state: ${state.read().lastRunAt}`);
  const store = openOperations(dir, deps);
  const { operations, problems } = store.list();
  assert.deepEqual(problems, []);
  for (const [id, attempts] of promised.attempts) {
    const found = operations.find((op) => op.id === id)?.attempt ?? null;
    assert.ok(attempts.includes(found), `${id}: ${found}, not ${attempts.join(' or ')}`);
  }
  const events = readEvents(dir).events.map((event) => event.at);
  for (let at = 1; at <= promised.events; at += 1) assert.ok(events.includes(at), `event ${at}`);
  for (const id of promised.plans) assert.equal(loadPlan(dir, id, 0).id, id);
  const seen = lastObservation(dir, 0)?.at ?? null;
  assert.ok(promised.observation.includes(seen), `observation: ${seen}`);
  // The next run must be able to continue from here.
  await state.update((s) => void (s.lastRunAt = 77));
  for (const op of operations) if (op.status === 'running') assert.ok(store.claim(op));
  appendEvents(dir, [{ at: 77, kind: 'x', container: null, text: 'x' }]);
  assert.equal(readEvents(dir).events.at(-1)?.at, 77);
}

test('a power cut at any point loses no synced data, and does not block the next run', async (t) => {
  const root = scratchFolder('power');
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const dir = join(root, 'home', 'state');
  mkdirSync(join(root, 'home'));
  const promised: Promised = { runs: [null], attempts: new Map(), events: 0, plans: [], observation: [null] };
  const cuts: { readonly at: string; readonly left: string; readonly promised: Promised }[] = [];
  const power = new PowerCut(join(root, 'home'));
  t.after(() => power.stop());
  power.onCall = (call) => {
    for (const remains of REMAINS) {
      const left = join(root, `${cuts.length}`);
      power.leave(left, remains);
      cuts.push({ at: `${remains} after ${call}`, left, promised: structuredClone(promised) });
    }
  };
  await live(dir, promised);
  power.stop();
  for (const { at, left, promised: then } of cuts) {
    try {
      await assertFound(join(left, 'state'), then);
    } catch (error) {
      throw new Error(`${at}: ${error instanceof Error ? error.message : String(error)}`, { cause: error });
    }
  }
  assert.ok(cuts.length > 300, `${cuts.length}`);
  count(t, `${cuts.length} power cuts of the state folder: nothing lost that was on the disk`);
});

/** Makes all kinds of writes. `promised` gets each new version as a possible one before the write, and as the required one after it. */
async function live(dir: string, promised: Promised): Promise<void> {
  const state = openState(dir, deps);
  const store = openOperations(dir, deps);
  for (const run of [1, 2]) {
    promised.runs = [...promised.runs, run];
    await state.update((s) => void Object.assign(s, { lastRunAt: run, failovers: [run] }));
    promised.runs = [run];
    promised.observation = [...promised.observation, run];
    writeObservation(dir, {
      version: 2,
      at: run,
      inventory: 'd',
      canaries: [],
      probes: {},
      clusters: {},
      backups: [],
    });
    const id = IDS[run - 1] ?? '';
    promised.attempts.set(id, [null, 0]);
    const op = store.create(draftOperation(id, `web${run}`));
    promised.attempts.set(id, [0]);
    for (const attempt of [1, 2]) {
      promised.attempts.set(id, [attempt - 1, attempt]);
      op.attempt = attempt;
      if (attempt === 2 && run === 1) op.status = 'done';
      store.save(op);
      promised.attempts.set(id, [attempt]);
      appendEvents(dir, [{ at: promised.events + 1, kind: 'x', container: null, text: 'something' }]);
      promised.events += 1;
    }
    savePlan(dir, { version: 1, id: `plan${run}`, at: 0, expiresAt: 1e9, inventory: 'd', decisions: [] }, 0);
    promised.plans = [...promised.plans, `plan${run}`];
  }
}

test('a power cut may undo idle polls, but never the changes between them', async (t) => {
  const root = scratchFolder('power');
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const dir = join(root, 'home', 'state');
  mkdirSync(join(root, 'home'));
  const power = new PowerCut(join(root, 'home'));
  t.after(() => power.stop());
  const state = openState(dir, deps);
  const poll = async (at: number, failures: number): Promise<void> => {
    await state.update((s) => {
      s.lastRunAt = at;
      s.containers['web'] = { ...emptyGuestState(), failures, readAt: at };
    });
    updateDay(dir, 0, ({ containers }) => {
      containers['web'] = {
        runs: at,
        healthy: 0,
        seenMs: at,
        downMs: failures,
        lastAt: at,
        latency: {},
        maxMs: null,
      };
    });
  };
  await poll(1, 0);
  let allowed = [0];
  const cuts: { readonly at: string; readonly left: string; readonly allowed: number[] }[] = [];
  const cut = (call: string): void => {
    for (const remains of REMAINS) {
      const left = join(root, `${cuts.length}`);
      power.leave(left, remains);
      cuts.push({ at: `${remains} after ${call}`, left: join(left, 'state'), allowed });
    }
  };
  power.onCall = cut;
  for (const [index, failures] of [0, 0, 1, 1, 1, 0, 0].entries()) {
    allowed = [...allowed, failures];
    await poll(index + 2, failures);
    allowed = [failures];
    cut('the poll');
  }
  power.stop();
  assert.ok(
    cuts.some(({ left }) => readFileSync(join(left, 'state.json')).length === 0),
    'no state was torn',
  );
  for (const { at, left, allowed: then } of cuts) {
    const found = openState(left, deps);
    assert.ok(then.includes(found.read().containers['web']?.failures ?? NaN), at);
    assert.ok(then.includes(readDays(left, 0).days[0]?.containers['web']?.downMs ?? NaN), at);
    assert.equal((await found.update((s) => void (s.lastRunAt = 77))).lastRunAt, 77);
  }
});

test('rotated events survive a power cut', (t: TestContext) => {
  const root = scratchFolder('power');
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const dir = join(root, 'state');
  mkdirSync(dir);
  const power = new PowerCut(dir);
  t.after(() => power.stop());
  appendEvents(dir, [{ at: 1, kind: 'x', container: null, text: 'x'.repeat(EVENTS_MAX_BYTES) }]);
  const cuts: string[] = [];
  power.onCall = () => {
    const left = join(root, `cut-${cuts.length}`);
    power.leave(left, cuts.length % 2 === 0 ? 'synced' : 'torn');
    cuts.push(left);
  };
  appendEvents(dir, [{ at: 2, kind: 'x', container: null, text: 'x' }]);
  cuts.push(join(root, 'end'));
  power.leave(join(root, 'end'), 'synced');
  power.stop();
  for (const left of cuts) assert.equal(readEvents(left).events[0]?.at, 1, left);
  assert.deepEqual(
    readEvents(join(root, 'end')).events.map((event) => event.at),
    [1, 2],
  );
  appendFileSync(join(root, 'end', 'events.ndjson'), Buffer.alloc(4096));
  appendEvents(join(root, 'end'), [{ at: 3, kind: 'x', container: null, text: 'x' }]);
  assert.deepEqual(
    readEvents(join(root, 'end')).events.map((event) => event.at),
    [1, 2, 3],
    'after a block of zeros',
  );
});
