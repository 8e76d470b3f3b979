/**
 * Generates the table of common setups from the predictions of doctor, on a lab of each setup.
 * `UPDATE_README=1 npm test -- doctor/readme` rewrites it.
 */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { predictionRows } from '../../../lib/features/doctor/tell/consequences.ts';
import { healthyInventory, healthyWorld, visit, type Patient } from './clinic.ts';
import { tried, unplugged, yaml } from './plants.ts';

const FILE = 'docs/reference/requirements.md';
const BEGIN = '<!-- made by test/integration/doctor/readme-table.test.ts -->';
const END = '<!-- end -->';

/** Common setups, by the name of their row. */
const SETUPS: readonly (readonly [string, (patient: Patient) => void])[] = [
  ['three nodes, smart plugs', (p) => nodes(p, [1, 2, 3])],
  [
    'three nodes, no plugs',
    (p) => {
      nodes(p, [1, 2, 3]);
      p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '');
    },
  ],
  [
    'three nodes, no plugs, `proof: offline-accepted`',
    (p) => {
      nodes(p, [1, 2, 3]);
      p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '').replace(
        'auto: true',
        'auto: true, proof: offline-accepted',
      );
    },
  ],
  ['two nodes, smart plugs', (p) => nodes(p, [1, 2])],
  [
    'two nodes, rehearsed smart plugs, `lowerVotes: after-fence`',
    (p) => {
      nodes(p, [1, 2]);
      yaml(p, 'canaries:', 'shell: { ssh: { user: root } }\nlowerVotes: after-fence\ncanaries:');
      for (const name of ['pve1', 'pve2']) tried(p, name);
    },
  ],
  [
    'two nodes and a QDevice, smart plugs',
    (p) => {
      nodes(p, [1, 2]);
      p.world = { ...p.world, qdevice: { host: '10.0.0.9' } };
    },
  ],
  ['two stand-alone nodes and a NAS, `autostart: proxwarden`', (p) => alone(p, 'autostart: proxwarden')],
  ['two stand-alone nodes and a NAS, `returnRisk: accepted`', (p) => alone(p, 'returnRisk: accepted')],
];

/** Each of the two nodes may take the guests of the other, and both accept a confirmation. */
function alone(patient: Patient, failover: string): void {
  const [first, second] = [1, 2].map((n) => {
    const world = healthyWorld([n], null);
    return {
      ...world,
      containers: world.containers.map((c) => ({ ...c, onboot: failover === 'returnRisk: accepted' })),
      storages: world.storages.map((s) => (s.id === 'nas' ? { ...s, export: 'nas' } : s)),
    };
  });
  if (first === undefined || second === undefined) throw new Error('two worlds');
  patient.world = first;
  patient.others.push(second);
  const file = (n: number, other: number): string =>
    unplugged(healthyInventory([n]))
      .replace('cluster: home', `cluster: pve${n}`)
      .replace('nodes: [pve', `nodes: [pve${other}/pve`)
      .replace(`/pve${n}]`, `/pve${other}]`)
      .replace('auto: true', `auto: true, ${failover}`);
  patient.files['home.yaml'] = file(1, 2);
  patient.files['other.yaml'] = file(2, 1);
}

function nodes(patient: Patient, which: readonly number[]): void {
  patient.world = healthyWorld(which);
  patient.files['home.yaml'] = healthyInventory(which);
}

async function row(name: string, plant: (patient: Patient) => void): Promise<string> {
  const { diagnosis, facts } = await visit(plant);
  const ours = diagnosis.consequences.filter(({ container }) => container === 'ct1');
  const service = ours.find(({ event }) => event === 'service-dies');
  assert.equal(service?.outcome, 'automatic', `${name}: the page says that this holds in every setup`);
  const [outcome] = predictionRows(
    ours.filter(({ event }) => event === 'node-dies'),
    facts.at,
  );
  assert.ok(outcome !== undefined, name);
  // The restore is the same in every row.
  return `| ${name} | ${outcome.text.replace(/(; after your confirmation,|, and|:) the backup .* on [\w/]+/, '')} |`;
}

test('the requirements page shows the predictions of doctor for common setups', async () => {
  const rows: string[] = [];
  for (const [name, plant] of SETUPS) rows.push(await row(name, plant));
  const table = ['| setup | if pve1 fails |', '| --- | --- |', ...rows].join('\n');
  const readme = readFileSync(FILE, 'utf8');
  const [before = '', rest = ''] = readme.split(BEGIN);
  const after = rest.slice(rest.indexOf(END));
  const wanted = `${before}${BEGIN}\n\n${table}\n\n${after}`;
  if (process.env['UPDATE_README'] === '1' && rest !== '') writeFileSync(FILE, wanted);
  else assert.equal(readme, wanted, 'run it with UPDATE_README=1');
});

test('doctor fails, with a fix, if a stand-alone node would start an original beside its copy', async () => {
  const { diagnosis } = await visit((p) => alone(p, 'cooldown: 1h'));
  const [found] = diagnosis.findings.filter(({ id }) => id === 'onboot-unguarded');
  assert.equal(found?.level, 'fail');
  assert.match(found.fix ?? '', /`proxwarden init --pair manual` \(sets failover\.autostart: proxwarden/);
});
