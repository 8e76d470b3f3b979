import assert from 'node:assert/strict';
import { test } from 'node:test';
import { doctorJson, doctorReport } from '../../lib/features/doctor/tell/doctor.ts';
import { unplugged, yaml } from './plants.ts';
import { healthyInventory, healthyWorld, visit } from './clinic.ts';
import { crowded } from './crowd.ts';

/** Three nodes; pve1 is fenced manually, pve2 has no fence device, CT 103 has an old backup. */
async function example() {
  return visit((p) => {
    p.world = healthyWorld([1, 2, 3]);
    p.world = {
      ...p.world,
      backups: (p.world.backups ?? []).map((b) => (b.vmid === 103 ? { ...b, ageSeconds: 30 * 3600 } : b)),
    };
    p.files['home.yaml'] = unplugged(healthyInventory([1, 2, 3]), 'pve1')
      .replace(/ {2}pve2:\n {4}fence:\n.*\n.*\n.*\n/, '')
      .replace('ct3:\n', 'ct3:\n    failover: { auto: false }\n');
  });
}

test('the report fits 80 columns, starts with the findings, and ends with predictions and commands', async () => {
  const { diagnosis, facts } = await example();
  const text = doctorReport(diagnosis, 80, facts.at);
  for (const line of text.split('\n'))
    assert.ok(line.length <= 80 || line.trimStart().startsWith('$ '), `${line.length}: ${line}`);
  const parts = text.split('\n\n');
  assert.match(parts[0] ?? '', /^FAIL {2}fence-missing: node pve2 in home\n {6}the node has no fence device; /);
  const at = (words: string): number => parts.findIndex((part) => part.startsWith(words));
  assert.ok(at('FAIL') < at('note') && at('note') < at('ProxWarden host') && at('ProxWarden host') < at('home'));
  assert.equal(
    parts.slice(at('What would happen in home') + 1).join('\n\n'),
    `WHEN            CONTAINER      THEN
pve1 dies       ct1            waits for you, because nothing proves that pve1
                               is off: confirm it, and the backup of 4 h ago
                               (08:00) is restored on pve2
                               data lost: 4 h, at worst 1 d
                               $ proxwarden fence confirm home/pve1
pve2 dies       ct2            blocked: nothing proves that pve2 is off
                               → give pve2 a fence in the inventory: a smart
                                 plug, or \`manual\`, your word
pve3 dies       ct3            waits for you, because the inventory does not
                               allow automatic failover: type this, and pve3 is
                               powered off, the backup of 1 d 6 h ago
                               (2026-11-21 06:00) is restored on pve1
                               data lost: 1 d 6 h
                               $ proxwarden failover ct3 --backup nas:backup/vzdump-lxc-103-2026_11_21-06_00_00.tar.zst --accept-data-loss 31h
a service dies  ct1, ct2       restarted in place once; then automatic: it is
                               stopped, backed up, and moved to pve2 or pve3
                ct3            waits for you, because the inventory does not
                               allow automatic failover: type this, and it is
                               stopped, backed up, and moved to pve1
                               $ proxwarden failover ct3
pve1 is cut     ct1            nothing while its services answer this machine;
off                            after that the same as if it had died, but it
                               runs on: power it off before you confirm
pve2 or pve3    ct2, ct3       nothing while its services answer this machine;
is cut off                     after that the same as if it had died
this machine    ct1, ct2, ct3  nothing is done: no node with quorum answers in
is cut off                     cluster home

How long a restore takes here is not known: \`proxwarden drill NAME\` measures it.

2 failures, 0 warnings, 3 notes.`,
  );
});

test('fifteen guests with the same prediction share one row and one command', async () => {
  const { diagnosis, facts } = await visit((p) => {
    crowded(
      p,
      15,
      Array.from({ length: 15 }, (_, n) => n + 10),
    );
    yaml(p, 'auto: true', 'auto: false');
  });
  const text = doctorReport(diagnosis, 80, facts.at);
  assert.ok(text.split('\n').length < 80, text);
  assert.match(text, /\n {6}ct10, ct11, ct12, ct13, ct14 and 10 more: automatic failover is off/);
  assert.match(text, / \$ proxwarden failover ct10 ct11 .* ct24\n/);
  // The other guests keep running when one service fails.
  assert.match(text, /\na service fails(?:.*\n)+? +\$ proxwarden failover NAME\n/);
});

test('the JSON report has findings and predictions', async () => {
  const { diagnosis, facts } = await example();
  const json: unknown = JSON.parse(JSON.stringify(doctorJson(diagnosis, facts.at)));
  assert.ok(typeof json === 'object' && json !== null && 'findings' in json && 'consequences' in json);
  assert.deepEqual(
    diagnosis.findings.map((f) => `${f.level} ${f.id} ${f.name}`),
    [
      'fail fence-missing pve2',
      'fail backup-old ct3',
      'note fence-manual pve1',
      'note boot-hold-unverified home',
      'note auto-off ct3',
    ],
  );
});
