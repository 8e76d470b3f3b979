/** Tests the text of `audit`, which predicts the failure of each node, for 4 guests and for 90. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { auditOf, staysDown, type NodeAudit } from '../../../lib/features/doctor/tell/audit/model.ts';
import { auditMarkdown, auditText } from '../../../lib/features/doctor/tell/audit/text.ts';
import { restored } from '../../support/times/journals.ts';
import { crowded } from './crowd.ts';
import { unplugged } from './inject.ts';
import { healthyInventory, healthyWorld, runDoctor, type DoctorSetup } from './run-doctor.ts';

async function audit(plant: (setup: DoctorSetup) => void): Promise<NodeAudit[]> {
  const { diagnosis, facts } = await runDoctor(plant);
  return auditOf({ ...diagnosis, observation: facts.observation, now: facts.at });
}

test('lists guests that stay down first, with the cause and the fix', async () => {
  const found = await audit((p) => {
    crowded(p, 2);
    p.journals.push(restored('other', 0.5));
  });
  assert.deepEqual(
    staysDown(found).map(({ container }) => container),
    ['ct5', 'ct6'],
  );
  const text = auditText(found, 80);
  assert.ok(text.split('\n').every((line) => line.length <= 80));
  assert.equal(
    text,
    `If pve1 fails: of 4 guests, 2 would stay down, 2 would recover automatically
  ct5 and ct6 would stay down: no target node is available (home/pve2: the node
    has 256 MiB of free memory (after 2 GiB reserved for other guests), but 1
    GiB are needed)
    → free memory on pve2, or add another node to nodes in the inventory
  GUEST  TARGET  DOWNTIME    DATA LOSS  MAX LOSS
  ct4    pve2    7 min 30 s  4 h        ?
  ct1    pve2    5 min 30 s  4 h        ?

No protected guest runs on pve2 and pve3.
ct5 and ct6 would stay down if their nodes failed now.
Downtime is detection (polls and nodeGrace) and your response, plus queuing,
restore and start. Max loss is the longest gap between backups, or the age of
the backup if that is greater.
Downtime is counted until the copy runs; the startup time of its service is
untested.`,
  );
});

test('shows one command for all guests that need confirmation', async () => {
  const found = await audit((p) => {
    crowded(p, 9);
    p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '');
  });
  assert.deepEqual(staysDown(found), []);
  assert.equal(
    auditText(found, 80),
    `If pve1 fails: all 4 guests would wait for you
  ct1, ct4, ct5 and ct6 would wait for you: only you can confirm that pve1 is
    off
    $ proxwarden failover --node pve1
  GUEST  TARGET  DOWNTIME  DATA LOSS  MAX LOSS
  ct1    pve2    ?         4 h        ?
  ct4    pve2    ?         4 h        ?
  ct5    pve2    ?         4 h        ?
  ct6    pve2    ?         4 h        ?

No protected guest runs on pve2 and pve3.
Every protected guest would recover if its node failed; 4 would wait for you
first.
Downtime is detection (polls and nodeGrace) and your response, plus queuing,
restore and start. Max loss is the longest gap between backups, or the age of
the backup if that is greater.
Restore times are unknown. Run \`proxwarden drill NAME\` to measure them.`,
  );
  assert.equal(
    auditMarkdown(found),
    `**Every protected guest would recover if its node failed; 4 would wait for you first.**

Restore times are unknown. Run \`proxwarden drill NAME\` to measure them.

No protected guest runs on pve2 and pve3.

### If pve1 fails: all 4 guests would wait for you

- ct1, ct4, ct5 and ct6 would wait for you: only you can confirm that pve1 is off \`proxwarden failover --node pve1\`

| Guest | Target | Downtime | Data loss | Max loss |
| --- | --- | --- | --- | --- |
| ct1 | pve2 | ? | 4 h | ? |
| ct4 | pve2 | ? | 4 h | ? |
| ct5 | pve2 | ? | 4 h | ? |
| ct6 | pve2 | ? | 4 h | ? |`,
  );
});

for (const [room, down] of [
  [1, ['ct1']],
  [2, []],
] as const)
  test(`a guest with an outdated backup gets the memory that \`failover --node\` leaves, with room for ${room}`, async () => {
    const found = await audit((p) => {
      crowded(p, room, [1, 4], [1]);
      p.files['home.yaml'] = unplugged(p.files['home.yaml'] ?? '');
    });
    assert.deepEqual(
      staysDown(found).map(({ container }) => container),
      down,
    );
  });

test('with many guests, lists only the problems and counts the rest', async () => {
  const many = Array.from({ length: 90 }, (_, n) => n + 10);
  const found = await audit((p) => {
    crowded(p, 80, many);
    p.journals.push(restored('other', 0.5));
  });
  assert.equal(
    auditText(found, 80),
    `If pve1 fails: of 90 guests, 10 would stay down, 80 would recover automatically;
  downtime up to about 2 h 53 min, data loss up to 4 h
  ct90, ct91, ct92, ct93, ct94 and 5 more would stay down: no target node is
    available (home/pve2: the node has 256 MiB of free memory (after 80 GiB
    reserved for other guests), but 1 GiB are needed)
    → free memory on pve2, or add another node to nodes in the inventory

No protected guest runs on pve2 and pve3.
ct90, ct91, ct92, ct93, ct94 and 5 more would stay down if their nodes failed
now.
Downtime is counted until the copy runs; the startup time of its service is
untested.`,
  );
});

test('advises bringing back an offline node if the next failure would cost the quorum', async () => {
  const found = await audit((p) => {
    p.world = healthyWorld([1, 2, 3]);
    p.files['home.yaml'] = healthyInventory([1, 2, 3]);
    p.meanwhile.push((lab, clock) => {
      lab.kill('pve3');
      return clock.sleep(20_000);
    });
  });
  const [first] = staysDown(found).filter(({ container }) => container === 'ct1');
  assert.equal(first?.remedy, 'bring pve3 back online now, so that the cluster keeps quorum');
});

test('does not count a protected guest as unprotected when its location is unknown without quorum', async () => {
  const { diagnosis, facts } = await runDoctor(() => {});
  const unknown = diagnosis.consequences.map((consequence) =>
    consequence.event === 'node-dies'
      ? { ...consequence, decision: { ...consequence.decision, current: null } }
      : consequence,
  );
  const others = (consequences: typeof unknown): number[] =>
    auditOf({ ...diagnosis, consequences, observation: facts.observation, now: facts.at }).map(
      (nodeAudit) => nodeAudit.others,
    );
  assert.deepEqual(others(unknown), others([...diagnosis.consequences]));
});
