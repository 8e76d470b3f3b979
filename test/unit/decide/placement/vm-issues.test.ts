import assert from 'node:assert/strict';
import { test } from 'node:test';
import { guestIssues, UNKNOWN_PRIVILEGES } from '../../../../lib/decide/placement/guest-issues.ts';
import { vmLimitations } from '../../../../lib/decide/placement/vm-issues.ts';
import { hazardsOf } from '../../../../lib/features/drill/decide/hazards.ts';
import { vmFacts } from '../../../../lib/pve/replies/parse-vm.ts';
import { configFromText } from '../../../../lib/pve/replies/parse.ts';
import { textOf } from '../../../../lib/util/advice.ts';
import { containerOf } from '../../../support/decide/parts.ts';

const CARD = 'net0: virtio=BC:24:11:00:02:01,bridge=vmbr0';

function issues(config: string, acceptLoss: readonly string[] = []): string[] {
  const guest = containerOf({ vmid: 201, failover: { acceptLoss } });
  return guestIssues(guest, vmFacts(configFromText(config)), UNKNOWN_PRIVILEGES).map(
    ({ severity, what }) => `${severity}: ${what}`,
  );
}

test('an ordinary VM is restored completely', () => {
  assert.deepEqual(
    issues(`agent: 1
boot: order=scsi0
cores: 2
efidisk0: local:201/vm-201-disk-0.raw,size=528K
ide2: local:iso/debian.iso,media=cdrom
net0: virtio=BC:24:11:00:02:01,bridge=vmbr0,firewall=1
scsi0: local:201/vm-201-disk-1.raw,iothread=1,size=32G
serial0: socket
tpmstate0: local:201/vm-201-disk-2.raw,size=4M`),
    [],
  );
});

test('an excluded disk and a USB device block until the inventory accepts their loss', () => {
  const config = `${CARD}\nscsi0: local:1,size=8G\nscsi1: local:2,backup=0,size=8G\nusb0: host=10c4:ea60`;
  assert.deepEqual(issues(config), [
    'blocks: scsi1 is excluded from backups, so the copy lacks that disk',
    'blocks: usb0 is a device of its node (host=10c4:ea60), which only root can restore',
  ]);
  assert.deepEqual(issues(config, ['scsi1', 'usb0']), [
    'loses: scsi1 is excluded from backups, so the copy lacks that disk',
    'loses: usb0 is a device of its node (host=10c4:ea60), which only root can restore, so the copy starts without it',
  ]);
});

test('a PCI device needs a resource mapping, or its loss is accepted', () => {
  assert.deepEqual(issues('hostpci0: 0000:01:00.0', ['hostpci0']), [
    'loses: hostpci0 (0000:01:00.0) is removed from the copy',
  ]);
  assert.deepEqual(issues(`${CARD}\nhostpci0: 0000:01:00.0`), [
    'blocks: hostpci0 is a device of its node (0000:01:00.0), which only root can restore',
  ]);
  assert.deepEqual(issues('hostpci0: mapping=gpu,pcie=1'), [
    'loses: hostpci0 uses a resource mapping, so the copy starts only on a node that has a device in that mapping',
  ]);
});

test('a serial port is reported, and only a shared directory blocks', () => {
  assert.deepEqual(issues('serial0: /dev/ttyS0\nvirtiofs0: photos,cache=auto\nrng0: source=/dev/hwrng'), [
    "blocks: virtiofs0 shares the directory photos, which is not backed up, so the copy gets the target's directory",
    'loses: serial0 is a port of its node (/dev/ttyS0), so the copy starts only on a node that also has one',
    "loses: rng0 uses its node's random number generator (/dev/hwrng), so the copy starts only on a node that also has one",
  ]);
});

test('a second copy never gets the directory that the original writes to', () => {
  const config = vmFacts(configFromText('virtiofs0: photos'));
  const [found] = hazardsOf(config, UNKNOWN_PRIVILEGES, 'a test copy', []);
  assert.equal(found?.severity, 'blocks');
  assert.deepEqual(
    hazardsOf(vmFacts(configFromText('rng0: /dev/hwrng')), UNKNOWN_PRIVILEGES, 'a test copy', []),
    [],
  );
});

test('reports what runs as root on the target node, and blocks a hibernated VM', () => {
  assert.deepEqual(issues('args: -device x\nhookscript: local:snippets/up.sh\nlock: suspended'), [
    'blocks: the VM is hibernated, so it cannot be backed up or stopped',
    'loses: the copy keeps the hookscript local:snippets/up.sh and args, which will run as root on the target node',
  ]);
});

test('blocks a failover of a VM with container-only settings, and names the fix', () => {
  const guest = containerOf({ failover: { identity: 'same-vmid', restoreVia: 'shell' } });
  const found = guestIssues(guest, vmFacts(configFromText('scsi0: local:1,size=8G')), UNKNOWN_PRIVILEGES);
  assert.deepEqual(
    found.map(({ severity, fix }) => [severity, fix]),
    [
      ['blocks', 'set failover.identity: new-vmid for this VM'],
      ['blocks', 'set failover.restoreVia: api for this VM'],
    ],
  );
});

test('reports container-only inventory settings on a VM, and names the fix', () => {
  const guest = containerOf({ failover: { identity: 'same-vmid', restoreVia: 'shell' } });
  assert.deepEqual(
    vmLimitations(guest.failover).map(({ what, fix }) => `${what} → ${textOf(fix)}`),
    [
      'failover.identity: same-vmid is not supported with VMs → set failover.identity: new-vmid for this VM',
      'failover.restoreVia: shell is for containers only → set failover.restoreVia: api for this VM',
    ],
  );
  assert.deepEqual(vmLimitations(containerOf({}).failover), []);
});

test('removing a PCI device needs Mapping.Use on its placeholder', () => {
  const guest = containerOf({ failover: { acceptLoss: ['hostpci0'] } });
  const config = vmFacts(configFromText('hostpci0: 0000:01:00.0'));
  const isBlocked = (mappingGrants: string[]): boolean =>
    guestIssues(guest, config, { ...UNKNOWN_PRIVILEGES, mappingGrants }).some(
      ({ severity }) => severity === 'blocks',
    );
  assert.deepEqual([[], ['/mapping/usb'], ['/mapping/pci/prox'], ['/mapping'], ['/']].map(isBlocked), [
    true,
    true,
    true,
    false,
    false,
  ]);
});
