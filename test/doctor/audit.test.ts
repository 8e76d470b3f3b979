/** Tests the text of `audit`, which predicts the failure of each node, for 4 guests and for 90. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { auditOf, staysDown, type NodeAudit } from '../../lib/features/doctor/tell/audit/model.ts';
import { auditMarkdown, auditText } from '../../lib/features/doctor/tell/audit/text.ts';
import { restored } from '../decide/times/journals.ts';
import { healthyInventory, healthyWorld, visit, type Patient } from './clinic.ts';
import { crowded } from './crowd.ts';
import { unplugged } from './plants.ts';

async function audit(plant: (patient: Patient) => void): Promise<NodeAudit[]> {
  const { diagnosis, facts } = await visit(plant);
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
    `pve1 dies: of 4 containers 2 stay down, 2 come back by themselves
  ct5 and ct6 stay down: no node can take it: home/pve2: it has 256 MiB of
    memory free (beside 2 GiB promised to others), and 1 GiB are needed
    → free memory on pve2, or name another node under nodes
  CONTAINER  BACK ON  BACK IN     DATA LOST  AT WORST
  ct4        pve2     7 min 30 s  4 h        ?
  ct1        pve2     5 min 30 s  4 h        ?

Nothing that is protected runs on pve2 and pve3.
If its node died now, ct5 and ct6 would stay down.
These times are until the copy runs; how soon its service answers is untested.`,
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
    `pve1 dies: all 4 containers wait for you
  ct1, ct4, ct5 and ct6 wait for you: nothing proves that pve1 is off
    $ proxwarden fence confirm home/pve1
  CONTAINER  BACK ON  BACK IN  DATA LOST  AT WORST
  ct1        pve2     ?        4 h        ?
  ct4        pve2     ?        4 h        ?
  ct5        pve2     ?        4 h        ?
  ct6        pve2     ?        4 h        ?

Nothing that is protected runs on pve2 and pve3.
Every protected container comes back when its node dies; 4 wait for you first.
How long a restore takes here is not known: \`proxwarden drill NAME\` measures it.`,
  );
  assert.equal(
    auditMarkdown(found),
    `**Every protected container comes back when its node dies; 4 wait for you first.**

How long a restore takes here is not known: \`proxwarden drill NAME\` measures it.

Nothing that is protected runs on pve2 and pve3.

### pve1 dies: all 4 containers wait for you

- ct1, ct4, ct5 and ct6 wait for you: nothing proves that pve1 is off \`proxwarden fence confirm home/pve1\`

| Container | Back on | Back in | Data lost | At worst |
| --- | --- | --- | --- | --- |
| ct1 | pve2 | ? | 4 h | ? |
| ct4 | pve2 | ? | 4 h | ? |
| ct5 | pve2 | ? | 4 h | ? |
| ct6 | pve2 | ? | 4 h | ? |`,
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
    `pve1 dies: of 90 containers 10 stay down, 80 come back by themselves; the last
  one is back in about 2 h 53 min, up to 4 h of data are lost
  ct90, ct91, ct92, ct93, ct94 and 5 more stay down: no node can take it:
    home/pve2: it has 256 MiB of memory free (beside 80 GiB promised to others),
    and 1 GiB are needed
    → free memory on pve2, or name another node under nodes

Nothing that is protected runs on pve2 and pve3.
If its node died now, ct90, ct91, ct92, ct93, ct94 and 5 more would stay down.
These times are until the copy runs; how soon its service answers is untested.`,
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
  assert.equal(first?.remedy, 'bring pve3 back now: with it the rest keeps the quorum');
});

test('does not count a protected guest as unprotected when its location is unknown without quorum', async () => {
  const { diagnosis, facts } = await visit(() => {});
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
