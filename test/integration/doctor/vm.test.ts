/** Tests what doctor reports for a VM where it differs from a container. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { auditOf } from '../../../lib/features/doctor/tell/audit/model.ts';
import { doctorReport } from '../../../lib/features/doctor/tell/doctor.ts';
import { entry } from './inject.ts';
import { runDoctor, type DoctorSetup } from './run-doctor.ts';

/** Turns ct3 into VM 103, with disks in places that containers don't have. */
function asVm(setup: DoctorSetup): void {
  const { containers, storages } = setup.world;
  const [guest] = containers.filter(({ vmid }) => vmid === 103);
  const local = storages.find(({ id }) => id === 'local');
  assert.ok(guest !== undefined && local !== undefined);
  const disks = { ...local, id: 'disks', content: ['images'] };
  setup.world = {
    ...setup.world,
    storages: [...storages, disks],
    tokens: setup.world.tokens.map((token) => ({
      ...token,
      privileges: { ...token.privileges, '/storage/disks': token.privileges['/storage/local'] ?? [] },
    })),
    containers: containers.filter(({ vmid }) => vmid !== 103),
    vms: [{ ...guest, storage: 'disks' }],
  };
  entry(setup, 'ct3', 'failover: { restoreStorage: disks }');
}

test('a VM may be restored to a storage for disk images only, and is not called a container', async () => {
  const { diagnosis, facts } = await runDoctor(asVm);
  const own = diagnosis.findings.filter(({ name }) => name === 'ct3');
  assert.deepEqual(own, []);
  const text = doctorReport(diagnosis, 120, facts.at);
  assert.match(text, /^ {2}ok +guest +7 of them +ct1, ct2, ct3/m);
  assert.match(text, /^IF +GUEST +THEN$/m);
});

test('reports a VM that Proxmox HA manages', async () => {
  const { diagnosis, facts } = await runDoctor((setup) => {
    asVm(setup);
    setup.meanwhile.push(async (lab) => {
      await lab.admin('POST', '/cluster/ha/resources', ['sid=vm:103', 'state=started']);
    });
  });
  assert.match(doctorReport(diagnosis, 120, facts.at), /^FAIL {2}ha-managed: VM ct3 in home$/m);
});

test('the audit knows the guest type even if the node failure would cost the quorum', async () => {
  const { diagnosis, facts } = await runDoctor(asVm);
  // Such a decision doesn't know where the copy is.
  const consequences = diagnosis.consequences.map((consequence) =>
    consequence.event === 'node-dies'
      ? { ...consequence, decision: { ...consequence.decision, current: null } }
      : consequence,
  );
  const { findings } = diagnosis;
  const audit = auditOf({ consequences, findings, observation: facts.observation, now: facts.at });
  const types = audit.flatMap(({ containers }) => containers.map(({ container, type }) => [container, type]));
  assert.deepEqual(
    types.filter(([, type]) => type !== undefined),
    [['ct3', 'qemu']],
  );
});

test('a single VM is listed as a VM', async () => {
  const { diagnosis, facts } = await runDoctor(asVm);
  const lines = diagnosis.lines.filter(({ kind, name }) => kind !== 'container' || name === 'ct3');
  assert.match(doctorReport({ ...diagnosis, lines }, 120, facts.at), /^ {2}ok +VM +ct3 +VM 103 on pve3/m);
});
