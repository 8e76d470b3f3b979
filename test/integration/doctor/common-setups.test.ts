/** Tests the predictions of doctor for common setups, on a lab of each. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { predictionRows } from '../../../lib/features/doctor/tell/consequences.ts';
import { tried, unplugged, yaml } from './inject.ts';
import { healthyInventory, healthyWorld, runDoctor, type DoctorSetup } from './run-doctor.ts';

const FENCED = 'automatic: pve1 would be fenced';
const UNPROVEN = 'would wait for you because only you can confirm that pve1 is off';

const SETUPS: readonly (readonly [name: string, prediction: string, plant: (setup: DoctorSetup) => void])[] =
  [
    ['three nodes, smart plugs', FENCED, (p) => nodes(p, [1, 2, 3])],
    [
      'three nodes, no plugs',
      UNPROVEN,
      (p) => {
        nodes(p, [1, 2, 3]);
        p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '');
      },
    ],
    [
      'three nodes, no plugs, `proof: offline-accepted`',
      'automatic',
      (p) => {
        nodes(p, [1, 2, 3]);
        p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '').replace(
          'auto: true',
          'auto: true, proof: offline-accepted',
        );
      },
    ],
    [
      'two nodes, smart plugs',
      'would be blocked: the cluster has no quorum without pve1, so no guest can be restored',
      (p) => nodes(p, [1, 2]),
    ],
    [
      'two nodes, rehearsed smart plugs, `lowerVotes: after-fence`',
      FENCED,
      (p) => {
        nodes(p, [1, 2]);
        yaml(p, 'canaries:', 'shell: { ssh: { user: root } }\nlowerVotes: after-fence\ncanaries:');
        for (const name of ['pve1', 'pve2']) tried(p, name);
      },
    ],
    [
      'two nodes and a QDevice, smart plugs',
      FENCED,
      (p) => {
        nodes(p, [1, 2]);
        p.world = { ...p.world, qdevice: { host: '10.0.0.9' } };
      },
    ],
    [
      'two stand-alone nodes and a NAS, `autostart: proxwarden`',
      UNPROVEN,
      (p) => alone(p, 'autostart: proxwarden'),
    ],
    [
      'two stand-alone nodes and a NAS, `returnRisk: accepted`',
      `${UNPROVEN}; the original could start when its node recovers`,
      (p) => alone(p, 'returnRisk: accepted'),
    ],
  ];

/** Each of the two nodes may take the guests of the other, and both accept a confirmation. */
function alone(setup: DoctorSetup, failover: string): void {
  const [first, second] = [1, 2].map((n) => {
    const world = healthyWorld([n], null);
    return {
      ...world,
      containers: world.containers.map((c) => ({ ...c, onboot: failover === 'returnRisk: accepted' })),
      storages: world.storages.map((s) => (s.id === 'nas' ? { ...s, export: 'nas' } : s)),
    };
  });
  if (first === undefined || second === undefined) throw new Error('two worlds');
  setup.world = first;
  setup.others.push(second);
  const file = (n: number, other: number): string =>
    unplugged(healthyInventory([n]))
      .replace('cluster: home', `cluster: pve${n}`)
      .replace('nodes: [pve', `nodes: [pve${other}/pve`)
      .replace(`/pve${n}]`, `/pve${other}]`)
      .replace('auto: true', `auto: true, ${failover}`);
  setup.files['home.yaml'] = file(1, 2);
  setup.files['other.yaml'] = file(2, 1);
}

function nodes(setup: DoctorSetup, which: readonly number[]): void {
  setup.world = healthyWorld(which);
  setup.files['home.yaml'] = healthyInventory(which);
}

for (const [name, prediction, plant] of SETUPS)
  test(`doctor predicts the failure of pve1 with ${name}`, async () => {
    const { diagnosis, facts } = await runDoctor(plant);
    const ours = diagnosis.consequences.filter(({ container }) => container === 'ct1');
    const service = ours.find(({ event }) => event === 'service-dies');
    assert.equal(service?.outcome, 'automatic');
    const [outcome] = predictionRows(
      ours.filter(({ event }) => event === 'node-dies'),
      facts.at,
    );
    // The restore is the same in every setup.
    assert.equal(
      outcome?.text.replace(/(; after your confirmation,|, and|:) the backup .* on [\w/]+/, ''),
      prediction,
    );
  });

test('doctor fails, with a fix, if a stand-alone node would start an original beside its copy', async () => {
  const { diagnosis } = await runDoctor((p) => alone(p, 'cooldown: 1h'));
  const [found] = diagnosis.findings.filter(({ id }) => id === 'onboot-unguarded');
  assert.equal(found?.level, 'fail');
  assert.match(found.fix ?? '', /`proxwarden init --pair manual` \(sets failover\.autostart: proxwarden/);
});
