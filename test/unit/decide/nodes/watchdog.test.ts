import assert from 'node:assert/strict';
import { test } from 'node:test';
import { updateWatchdogs, readWatchdog } from '../../../../lib/decide/nodes/watchdog.ts';
import { proofOf } from '../../../../lib/decide/proof/proof.ts';
import type { State } from '../../../../lib/model/state/state.ts';
import { at, MINUTE, NOW } from '../parts.ts';
import { world, type World } from '../world.ts';

const SECOND = 1000;

/** pve1 has an HA resource beside dns, and its LRM last wrote this. */
function armed(patch: { state?: string; mode?: string; service?: string; version?: string } = {}): World {
  const w = world().has({ name: 'vpn', vmid: 150 });
  w.view.version = patch.version ?? '8.4.21';
  if (patch.service !== 'none')
    w.view.ha.push({ sid: 'ct:150', state: patch.service ?? 'started', group: null, comment: '' });
  const words = ['pve1', 'pve2', 'pve3'].map((node) => ({
    node,
    state: patch.state ?? 'active',
    mode: patch.mode ?? 'active',
    timestamp: 7,
  }));
  w.view.lrms = { masterAt: NOW, words };
  return w;
}

interface Story {
  readonly before?: World;
  readonly after?: World;
  /** The polls, in seconds since the last one that saw the node online. */
  readonly looks?: readonly number[];
  /** How far the HA manager's clock is behind that of the ProxWarden host. */
  readonly masterLag?: number;
  /** The time that the LRM last wrote, at the last poll. */
  readonly word?: number;
}

/** Returns the watchdog's state at the last poll. Each poll is recorded, as by a cron run. */
function told({ before = armed(), after = armed(), looks = [60, 260], masterLag = 0, word = 7 }: Story) {
  const known: State['watchdogs'] = {};
  updateWatchdogs(known, before.view, ['pve1']);
  after.dies('pve1');
  let read = readWatchdog(known['home/pve1'], after.view, 'pve1');
  for (const [index, seconds] of looks.entries()) {
    const last = index === looks.length - 1;
    const { lrms } = after.view;
    assert.ok(lrms !== null);
    after.view.at = NOW + seconds * SECOND;
    lrms.masterAt = NOW + (seconds - (last ? masterLag : 0)) * SECOND;
    if (last) lrms.words = lrms.words.map((w) => ({ ...w, timestamp: word }));
    read = readWatchdog(known['home/pve1'], after.view, 'pve1');
    updateWatchdogs(known, after.view, ['pve1']);
  }
  return read;
}

const TABLE: readonly (readonly [string, 'off' | 'unknown', RegExp, Story])[] = [
  ['armed, and not responding for more than three minutes', 'off', /has had 3 min 20 s without quorum/, {}],
  ['exactly three minutes', 'off', /3 min/, { looks: [60, 240] }],
  ['a second less', 'unknown', /counts as fenced in 1 s$/, { looks: [60, 239] }],
  ['seen offline for the first time', 'unknown', /in 3 min$/, { looks: [60] }],
  [
    'it was not seen before',
    'unknown',
    /was not seen armed/,
    { before: armed({ state: 'wait_for_agent_lock' }) },
  ],
  [
    'active, but without a resource that keeps it armed',
    'unknown',
    /was not seen armed/,
    { before: armed({ service: 'none' }) },
  ],
  ['only an autostart block', 'unknown', /was not seen armed/, { before: armed({ service: 'disabled' }) }],
  [
    'the last LRM status is idle',
    'unknown',
    /its HA service \(LRM\) last reported wait_for/,
    { after: armed({ state: 'wait_for_agent_lock' }) },
  ],
  [
    'it was shutting down',
    'unknown',
    /its HA service \(LRM\) last reported shutdown mode/,
    { after: armed({ mode: 'shutdown' }) },
  ],
  ['the LRM has written its status since, so the node had recovered', 'unknown', /in 3 min$/, { word: 8 }],
  [
    'the host’s clock has jumped, but the manager’s has not',
    'unknown',
    /counts as fenced in 3 min$/,
    { masterLag: 200 },
  ],
  ['the host’s clock was set back', 'unknown', /in 3 min 10 s|in 3 min$/, { looks: [60, 50] }],
  [
    'there was no poll for ten minutes, so it may have gone idle',
    'unknown',
    /disarmed in between/,
    { looks: [600, 900] },
  ],
  ['Proxmox VE 9', 'unknown', /has not been tested on Proxmox VE 9/, { after: armed({ version: '9.1.2' }) }],
];
for (const [what, power, detail, story] of TABLE)
  test(`a watchdog reports ${power}: ${what}`, () => {
    const read = told(story);
    assert.deepEqual([read.power, detail.test(read.detail)], [power, true], read.detail);
  });

test('the timer resets when the node is back online with an active LRM', () => {
  const known: State['watchdogs'] = {};
  updateWatchdogs(known, armed().view, ['pve1']);
  updateWatchdogs(known, armed().dies('pve1').view, ['pve1']);
  assert.notEqual(known['home/pve1']?.offline, null);
  updateWatchdogs(known, armed().view, ['pve1']);
  assert.equal(known['home/pve1']?.offline, null);
  updateWatchdogs(known, armed({ state: 'wait_for_agent_lock' }).view, ['pve1']);
  assert.equal(known['home/pve1'], undefined);
});

test('nothing is recorded without quorum', () => {
  const known: State['watchdogs'] = {};
  updateWatchdogs(known, armed().but((w) => (w.view.quorate = false)).view, ['pve1']);
  assert.deepEqual(known, {});
});

test('a watchdog’s proof is contradicted by any response, but not by a plug that is on', () => {
  const proof = (w: World) =>
    proofOf({
      copy: at('pve1/101@0'),
      observation: w.observation,
      probes: w.observation.probes['dns'] ?? [],
      inventory: w.inventory,
      state: w.state,
      now: NOW,
    });
  const w = (): World => world().dies('pve1').reads('pve1', 'off', 'ha-watchdog').reads('pve1', 'on');
  assert.equal(proof(w()).level, 3);
  assert.equal(proof(w().answers('dns', 'ok')).level, 0);
  assert.equal(proof(w().but((x) => (x.node('pve1').online = true))).level, 0);
});

test('waits for the watchdog without an alert, explains the wait to a manual request, and applies the other gates', () => {
  const waiting = (): World =>
    world()
      .dies('pve1')
      .failed()
      .but((w) =>
        w.view.fences.push({
          node: 'pve1',
          driver: 'ha-watchdog',
          power: 'unknown',
          at: NOW,
          detail: 'its watchdog was armed, and the node counts as fenced in 2 min',
          dueAt: NOW + 2 * MINUTE,
        }),
      );
  const decision = waiting().decides();
  assert.equal(decision.kind, 'wait', decision.why);
  assert.match(decision.why, /counts as fenced in 2 min/);
  assert.equal(
    waiting()
      .but((w) => (w.observation.backups = []))
      .decides().kind,
    'blocked',
  );
  assert.equal(
    waiting()
      .but((w) => (w.view.mayGuard = false))
      .decides().kind,
    'blocked',
  );
  // With a plug the failover begins at once.
  assert.equal(waiting().plug('pve1').decides().kind, 'failover');
});
