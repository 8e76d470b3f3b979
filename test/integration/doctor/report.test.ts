import assert from 'node:assert/strict';
import { test } from 'node:test';
import { doctorJson, doctorReport } from '../../../lib/features/doctor/tell/doctor.ts';
import { crowded } from './crowd.ts';
import { unplugged, yaml } from './inject.ts';
import { healthyInventory, healthyWorld, runDoctor } from './run-doctor.ts';

/** Three nodes; pve1 is fenced manually, pve2 has no fence device, CT 103 has an old backup. */
async function example() {
  return runDoctor((p) => {
    p.world = healthyWorld([1, 2, 3]);
    p.world = {
      ...p.world,
      backups: (p.world.backups ?? []).map((b) => (b.vmid === 103 ? { ...b, ageSeconds: 30 * 3600 } : b)),
    };
    p.files['home.yaml'] = unplugged(healthyInventory([1, 2, 3]), 'pve1')
      .replace(/ {2}pve2:\n {4}fence:\n.*\n.*\n.*\n/, '  pve2: { fence: [] }\n')
      .replace('ct3:\n', 'ct3:\n    failover: { auto: false }\n');
  });
}

test('the report fits 80 columns, starts with the findings, and ends with predictions and commands', async () => {
  const { diagnosis, facts } = await example();
  const text = doctorReport(diagnosis, 80, facts.at);
  for (const line of text.split('\n'))
    assert.ok(line.length <= 80 || line.trimStart().startsWith('$ '), `${line.length}: ${line}`);
  const parts = text.split('\n\n');
  assert.match(
    parts[0] ?? '',
    /^FAIL {2}fence-missing: node pve2 in home\n {6}the node has no fence device; /,
  );
  const at = (words: string): number => parts.findIndex((part) => part.startsWith(words));
  assert.ok(
    at('FAIL') < at('note') && at('note') < at('ProxWarden host') && at('ProxWarden host') < at('home'),
  );
  assert.equal(
    parts.slice(at('What would happen in home') + 1).join('\n\n'),
    `IF               GUEST          THEN
pve1 fails       ct1            would wait for you because only you can confirm
                                that pve1 is off; after your confirmation, the
                                backup from 4 h ago (08:00) would be restored on
                                pve2
                                data loss: 4 h, at worst 1 d
                                $ proxwarden failover --node pve1
pve2 fails       ct2            would be blocked: nothing can prove that pve2 is
                                off
                                → add a fence for pve2 to the inventory (a smart
                                  plug, or \`manual\` to confirm it yourself)
pve3 fails       ct3            would wait for you because automatic failover is
                                off; after your command, pve3 would be fenced,
                                and the backup from 1 d 6 h ago (2026-11-21
                                06:00) would be restored on pve1
                                data loss: 1 d 6 h
                                $ proxwarden failover ct3 --backup nas:backup/vzdump-lxc-103-2026_11_21-06_00_00.tar.zst --accept-data-loss 31h
a service fails  ct1, ct2       automatic: would be restarted in place once; if
                                that fails, the guest would be stopped, backed
                                up and moved to pve2 or pve3
                 ct3            would wait for you because automatic failover is
                                off; after your command, the guest would be
                                stopped, backed up and moved to pve1
                                $ proxwarden failover ct3
pve1 is cut off  ct1            no action while its services respond; otherwise
                                the same as a node failure, but the node keeps
                                running, so power it off before you confirm
pve2 or pve3 is  ct2, ct3       no action while its services respond; otherwise
cut off                         the same as a node failure
this host is     ct1, ct2, ct3  no action would be taken: no node with quorum
cut off                         responds in cluster home

Restore times are unknown. Run \`proxwarden drill NAME\` to measure them.

2 failures, 0 warnings, 3 notes.`,
  );
});

test('fifteen guests with the same prediction share one row and one command', async () => {
  const { diagnosis, facts } = await runDoctor((p) => {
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
  assert.match(text, / \$ proxwarden failover --node pve1\n/);
  // The other guests keep running when one service fails.
  assert.match(text, /\na service fails(?:.*\n)+? +\$ proxwarden failover NAME\n/);
});

test('counts the notes as shown, names them in their rows, sorts nodes, and keeps a long path on the screen', async () => {
  const { diagnosis, facts } = await runDoctor((p) => {
    p.world = healthyWorld([1, 2, 3]);
    p.files['home.yaml'] = healthyInventory([1, 2, 3]);
    yaml(p, 'auto: true', 'auto: false');
  });
  const lines = diagnosis.lines
    .toReversed()
    .map((line) => (line.kind === 'runner' ? { ...line, summary: `state in /${'x'.repeat(70)}` } : line));
  const text = doctorReport({ ...diagnosis, lines }, 80, facts.at);
  assert.ok(text.endsWith(`(${text.match(/^note /gm)?.length} notes).`), text);
  assert.match(text, /^ {2}note +container +ct1 +auto-off /m);
  assert.deepEqual(text.match(/(?<= node +)pve\d(?= {2})/g), ['pve1', 'pve2', 'pve3']);
  assert.match(text, /^ {2,9}\/x{70}/m);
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
