/**
 * Tests doctor's predictions: a node is killed or isolated, or a service is broken in the lab, and the resulting decision
 * is compared with the prediction.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { decide } from '../../../lib/decide/decide.ts';
import type { FailureScenario } from '../../../lib/features/doctor/decide/predictions/consequence.ts';
import { simulateNodeFailure } from '../../../lib/features/doctor/decide/predictions/simulate.ts';
import type { Decision } from '../../../lib/model/decision.ts';
import { unplugged, yaml } from './inject.ts';
import { healthyInventory, healthyWorld, runDoctor, type Aftermath, type DoctorSetup } from './run-doctor.ts';

function nodes(p: DoctorSetup, which: readonly number[]): void {
  p.world = healthyWorld(which);
  p.files['home.yaml'] = healthyInventory(which);
}

const SETUPS: readonly (readonly [string, (setup: DoctorSetup) => void])[] = [
  ['three nodes with plugs', (p) => nodes(p, [1, 2, 3])],
  [
    'three nodes without plugs',
    (p) => {
      nodes(p, [1, 2, 3]);
      p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '');
    },
  ],
  [
    'three nodes, proof: offline-accepted',
    (p) => {
      nodes(p, [1, 2, 3]);
      p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '');
      yaml(p, 'auto: true', 'auto: true, proof: offline-accepted');
    },
  ],
  [
    'Proxmox VE 9',
    (p) => {
      nodes(p, [1, 2, 3]);
      p.world = { ...p.world, version: '9.1.2' };
    },
  ],
  ['two nodes', (p) => nodes(p, [1, 2])],
  [
    'two nodes and a QDevice',
    (p) => {
      nodes(p, [1, 2]);
      p.world = { ...p.world, qdevice: { host: '10.0.0.9' } };
    },
  ],
  [
    'a stand-alone node',
    (p) => {
      p.world = healthyWorld([1], null);
      p.files['home.yaml'] = healthyInventory([1]);
    },
  ],
  [
    'an old backup, no automatic failover',
    (p) => {
      nodes(p, [1, 2, 3]);
      yaml(p, 'auto: true', 'auto: false');
      p.world = { ...p.world, backups: [{ vmid: 101, storage: 'nas', ageSeconds: 30 * 3600 }] };
    },
  ],
  [
    'canaries on the node that fails',
    (p) => {
      nodes(p, [1, 2, 3]);
      yaml(p, /canaries:.*/, 'canaries: [tcp:10.0.0.101:80, tcp:10.0.0.1:53]');
    },
  ],
];

const EVENTS: readonly (readonly [FailureScenario, (aftermath: Aftermath) => void])[] = [
  ['node-dies', ({ lab }) => lab.kill('pve1')],
  // The ProxWarden host cannot reach an isolated node here, so the node appears to have failed.
  ['node-dies', ({ lab }) => lab.cut('pve1')],
  ['service-dies', ({ lab }) => lab.breakService('ct1')],
];

/** The parts of a decision that do not depend on the time. */
function essence({ kind, verdict, gates, action }: Decision): unknown {
  return {
    kind,
    verdict: verdict.kind,
    gates: gates.map((gate) => `${gate.gate} ${gate.ok ? 'passes' : 'fails'}`),
    action: action === null ? null : { ...action, backupAt: null },
  };
}

describe('doctor’s predictions match the real decisions', () => {
  for (const [number, [name, plant]] of SETUPS.entries())
    // For the rarer setups the other events show nothing new.
    for (const [index, [event, fate]] of EVENTS.slice(0, number < 2 ? EVENTS.length : 1).entries())
      test(`${name}: ${event} (${index})`, async () => {
        let real: Decision | undefined;
        const { diagnosis } = await runDoctor(plant, async (after) => {
          fate(after);
          await after.clock.sleep(20_000);
          const { state } = simulateNodeFailure(after.inventory, after.facts, 'home', 'pve1');
          const record = state.containers['ct1'];
          assert.ok(record !== undefined);
          record.failures = 3;
          if (event === 'service-dies') record.restartedAt = after.clock.now();
          const observation = await after.observe(state);
          [real] = decide({
            inventory: after.inventory,
            observation,
            state,
            now: observation.at,
            busy: new Map(),
            pendingCopies: [],
          }).filter((d) => d.container === 'ct1');
        });
        const foretold = diagnosis.consequences.find((c) => c.container === 'ct1' && c.event === event);
        assert.ok(foretold !== undefined && real !== undefined);
        assert.deepEqual(essence(foretold.decision), essence(real));
      });

  test('a fence from an hour ago, before any run, does not affect the prediction', async () => {
    const { diagnosis } = await runDoctor((p) => {
      nodes(p, [1, 2, 3]);
      p.state.fenced['home/pve3'] = { at: Date.UTC(2026, 10, 22, 11), othersOnline: ['pve1', 'pve2'] };
    });
    const fates = diagnosis.consequences.filter(({ event }) => event === 'node-dies');
    assert.deepEqual([...new Set(fates.map(({ outcome }) => outcome))], ['automatic']);
  });
});
