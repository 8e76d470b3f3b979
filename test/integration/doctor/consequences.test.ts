/** Tests the text of the predictions of `doctor` and `audit` in special cases. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from '../../../lib/features/doctor/decide/diagnose.ts';
import { auditOf, staysDown } from '../../../lib/features/doctor/tell/audit/model.ts';
import { auditMarkdown, auditText } from '../../../lib/features/doctor/tell/audit/text.ts';
import { predictionRows, type PredictionRow } from '../../../lib/features/doctor/tell/consequences.ts';
import { seenStandby } from '../../unit/decide/standby-parts.ts';
import { entry, yaml } from './inject.ts';
import { runDoctor } from './run-doctor.ts';

function rowOf(rows: readonly PredictionRow[], event: string, name: string): string | undefined {
  return rows.find((row) => row.event === event && row.containers.includes(name))?.text;
}

test('predicts that a ready standby is started instead of a restore', async () => {
  let rows: PredictionRow[] = [];
  await runDoctor(
    (p) => entry(p, 'ct1', 'standby: { node: pve2 }'),
    ({ inventory, facts }) => {
      const { observation } = facts;
      const { home } = observation.clusters;
      const backup = observation.backups.find(({ vmid }) => vmid === 101);
      assert.ok(home !== undefined && backup !== undefined);
      const [mac = ''] = home.details.find(({ vmid }) => vmid === 101)?.macs ?? [];
      const ready = {
        container: 'ct1',
        node: 'pve2',
        source: backup.volid,
        backupAt: backup.at,
        nets: { net0: `name=eth0,hwaddr=${mac}` },
      };
      const clusters = { home: { ...home, standbys: [seenStandby(ready)] } };
      const { consequences } = diagnose(inventory, { ...facts, observation: { ...observation, clusters } });
      rows = predictionRows(consequences, facts.at);
      return Promise.resolve();
    },
  );
  assert.equal(
    rowOf(rows, 'pve1 fails', 'ct1'),
    'automatic: pve1 would be fenced, and the standby on pve2 would be started with the data from 4 h ago (08:00)',
  );
});

test('predicts that a manually stopped guest stays stopped when its node fails', async () => {
  const { diagnosis, facts } = await runDoctor((p) => {
    p.meanwhile.push(async (lab, clock) => {
      await lab.admin('POST', '/nodes/pve1/lxc/101/status/stop', []);
      await clock.sleep(20_000);
    });
  });
  const own = predictionRows(diagnosis.consequences, facts.at).filter((row) =>
    row.containers.includes('ct1'),
  );
  assert.deepEqual(
    own.map(({ event, text }) => [event, text]),
    [['pve1 fails', 'would stay stopped: stopped by admin@pve!gui (vzstop)']],
  );
  const audit = auditOf({ ...diagnosis, observation: facts.observation, now: facts.at });
  assert.deepEqual(staysDown(audit), []);
  assert.ok(audit.every(({ containers }) => containers.every(({ container }) => container !== 'ct1')));
  const sentence =
    'ct1 is stopped, and would stay stopped if pve1 failed: stopped by admin@pve!gui (vzstop).';
  assert.ok(auditText(audit, Infinity).split('\n').includes(sentence));
  assert.match(auditText(audit, Infinity), /^Every other protected guest would recover if its node failed/m);
  assert.match(auditMarkdown(audit), /^ct1 is stopped, and would stay stopped if pve1 failed: stopped by /m);
});

test('with API checks only, an isolated node counts as failed once its API stops responding', async () => {
  const { diagnosis, facts } = await runDoctor((p) => yaml(p, "http: 'http://10.0.0.101/'", 'runs: true'));
  const rows = predictionRows(diagnosis.consequences, facts.at);
  const then = 'otherwise the same as a node failure, and the node would be fenced before the copy starts';
  assert.equal(rowOf(rows, 'pve1 is cut off', 'ct1'), `no action while its API responds; ${then}`);
  const others = rows.find(
    ({ event, containers }) => event.endsWith('cut off') && containers.includes('ct2'),
  );
  assert.equal(others?.text, `no action while its services respond; ${then}`);
});
