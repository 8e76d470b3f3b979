/** A VM with a disk file moves to LVM-thin, which has only raw volumes, and back. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { playHome } from '../../support/harness/one-guest.ts';

for (const [format, via, isConverted] of [
  ['qcow2', 'lvmthin', true],
  ['qcow2', 'dir', false],
  ['raw', 'lvmthin', false],
] as const)
  test(`the failback of a ${format} disk from ${via} names ${isConverted ? 'its' : 'no'} conversion`, () =>
    playHome(
      {
        kind: 'qemu',
        config: { scsi0: `local:101/vm-101-disk-0.${format},size=1000M` },
        entry:
          "checks: [http: 'http://10.0.0.101/'], failover: { restoreStorageOn: { pve2: other, pve3: other } }",
        world: {
          storages: [
            { id: 'local', content: ['images'] },
            { id: 'other', type: via, content: ['images'] },
            { id: 'nas', type: 'nfs', server: '10.0.0.9', content: ['backup'], shared: true },
          ],
        },
      },
      [
        'cron',
        'run failover web --planned --yes',
        'run failback web --original-vmid --yes',
        'expect exit 0',
        'cron 2',
        `expect ${isConverted ? 1 : 0} mails of /qm disk move 101 scsi0 local --format qcow2 --delete 1/`,
        ({ lab }) => {
          const { volid } = lab.storages.disks.find(({ vmid }) => vmid === 101) ?? assert.fail();
          assert.equal(volid.split('.').at(-1), isConverted ? 'raw' : format);
        },
      ],
    ));
