/**
 * Config lines of real guests. The list says nothing about their effect on a failover: the lab decides that. It lacks the keys
 * whose needs the API does not show (`hookscript`, `args`, `hugepages`, a container's `devN`), since `audit` reports those as
 * not verified.
 */

export interface GuestConfigCase {
  /** An empty value removes a line. */
  readonly lines: (guest: { readonly vmid: number; readonly storage: string }) => Record<string, string>;
  /** What an owner who can do without it writes under `acceptLoss`. */
  readonly loss?: string;
}

const cloudInit = (snippets: string): GuestConfigCase => ({
  lines: ({ vmid, storage }) => ({
    ide0: `${storage}:vm-${vmid}-cloudinit,media=cdrom`,
    cicustom: `vendor=${snippets}:snippets/agent.yaml`,
  }),
});

export const VM_CONFIGS: readonly GuestConfigCase[] = [
  { lines: () => ({ cores: '4' }) },
  { lines: () => ({ cores: '2', sockets: '2', vcpus: '2' }) },
  { lines: () => ({ memory: '6144', balloon: '0' }) },
  { lines: () => ({ memory: '6144', balloon: '1024' }) },
  { lines: () => ({ cpu: 'x86-64-v2-AES', machine: 'pc-q35-9.2', tablet: '0', serial0: 'socket' }) },
  cloudInit('local'),
  cloudInit('files'),
  { lines: () => ({ ide2: 'local:iso/debian.iso,media=cdrom' }) },
  { lines: () => ({ ide2: 'files:iso/debian.iso,media=cdrom' }) },
  { lines: () => ({ ide2: 'local:iso/nixos-cloudinit.iso,media=cdrom' }) },
  { lines: () => ({ hostpci0: 'mapping=gpu,pcie=1' }), loss: 'hostpci0' },
  { lines: ({ vmid }) => ({ hostpci1: `0000:0${vmid % 10}:00.0` }), loss: 'hostpci1' },
  { lines: () => ({ hostpci0: 'mapping=gpu', memory: '3584' }) },
  { lines: () => ({ usb0: 'mapping=stick' }) },
  { lines: () => ({ usb1: 'host=10c4:ea60' }), loss: 'usb1' },
  { lines: () => ({ virtiofs0: 'photos,cache=auto' }), loss: 'virtiofs0' },
  { lines: () => ({ virtiofs1: 'photos' }), loss: 'virtiofs1-data' },
  { lines: () => ({ net0: '' }) },
  { lines: () => ({ net1: 'virtio=BC:24:11:AA:00:01,bridge=vmbr1' }) },
  {
    lines: ({ vmid, storage }) => ({ scsi1: `${storage}:vm-${vmid}-disk-7,backup=0,size=10M` }),
    loss: 'scsi1',
  },
  { lines: () => ({ scsi2: '/dev/disk/by-id/ata-DATA,backup=0,size=500M' }), loss: 'scsi2' },
  { lines: () => ({ scsi3: '/dev/disk/by-id/ata-MEDIA,size=2G' }) },
  { lines: () => ({ protection: '1', startup: 'order=1' }) },
];

export const CONTAINER_CONFIGS: readonly GuestConfigCase[] = [
  { lines: () => ({ cores: '4', memory: '6144' }) },
  { lines: () => ({ features: 'nesting=1' }) },
  { lines: () => ({ features: 'keyctl=1,nesting=1' }) },
  { lines: () => ({ unprivileged: '' }) },
  { lines: () => ({ mp0: '/srv/media,mp=/media' }), loss: 'mp0' },
  { lines: ({ vmid, storage }) => ({ mp1: `${storage}:vm-${vmid}-disk-7,mp=/data,backup=1,size=10M` }) },
  { lines: ({ vmid, storage }) => ({ mp2: `${storage}:vm-${vmid}-disk-8,mp=/cache,size=10M` }), loss: 'mp2' },
  { lines: () => ({ net1: 'name=eth1,bridge=vmbr1,hwaddr=BC:24:11:AA:00:02,type=veth' }) },
  { lines: () => ({ net0: '' }) },
  { lines: () => ({ protection: '1', startup: 'order=1' }) },
  { lines: () => ({ startup: 'order=2,up=20' }) },
  { lines: () => ({ mp3: '/mnt/pve/files/media,mp=/shared,shared=1' }), loss: 'mp3' },
];
