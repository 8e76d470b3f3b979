/** The virtual machines of the recordings (Proxmox VE 9.2.11, QEMU 10.2.2 without KVM), and the changes that shells made to them. */

import type { BackupSpec, TokenSpec, VmSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { recorded, type Entry } from './recordings.ts';
import { edit, ROOT } from './replay-world.ts';
import type { Part, Replay } from './replay.ts';

const CREATED = '1798074467';

/** A virtual machine as the recordings' tools created them. */
export function vm(vmid: number, node: string, more: Partial<VmSpec> = {}): VmSpec {
  const agent = vmid === 202 ? {} : { agent: true };
  return {
    vmid,
    node,
    hostname: `vm${vmid}`,
    onboot: true,
    memoryMiB: vmid === 202 ? 96 : 160,
    diskMiB: 40,
    tags: ['ha', 'prod'],
    description: `guest ${vmid}`,
    ip: `10.199.9.${vmid - 50}/24`,
    bootSeconds: 120,
    mac: `BC:24:11:00:02:${String(vmid - 200).padStart(2, '0')}`,
    ...agent,
    ...more,
    config: {
      balloon: '0',
      cpu: 'qemu64',
      kvm: '0',
      meta: `creation-qemu=10.2.2,ctime=${CREATED}`,
      serial0: 'socket',
      tablet: '0',
      vga: 'serial0',
      ...more.config,
    },
  };
}

export const SPECIAL = 'a VM that was assembled in a shell';
export const CLEANED = 'depends on how fast the test node cleaned up after a VM';
export const MACHINE = 'the test node had no USB, TPM or KVM';
export const MADE = 'created with a disk that was added in a shell; the VM exists from the start';
export const NOT_KILLED = 'an attempt to kill a worker failed; recording 14 covers this case';

/** The token's own privileges, which the shell steps of a part change. */
export type Rights = Record<string, readonly string[]>;
const STORE = ['Datastore.Audit', 'Datastore.AllocateSpace'];
export const VMS = 'VM.Audit VM.Backup VM.PowerMgmt VM.Config.Options VM.Allocate'.split(' ');

export function rightsOf(vms: readonly string[]): Rights {
  return {
    '/vms': vms,
    '/storage/local': STORE,
    '/storage/nas': STORE,
    '/sdn/zones/localnetwork': ['SDN.Use'],
  };
}

export function world(privileges: TokenSpec['privileges'], more: Partial<WorldSpec> = {}): WorldSpec {
  return {
    cluster: 'labvm',
    version: '9.2.11',
    nodes: [1, 2, 3].map((index) => ({ name: `pve${index}`, ip: `10.199.9.${index + 10}` })),
    storages: [
      { id: 'local', path: '/var/lib/vz', content: ['images', 'iso', 'snippets', 'backup', 'vztmpl'] },
      { id: 'nas', path: '/mnt/nas', content: ['backup'], shared: true },
    ],
    throughputMiB: 5_000,
    users: [ROOT],
    containers: [],
    vms: [vm(201, 'pve1', { running: true }), vm(202, 'pve2', { running: true }), vm(203, 'pve3')],
    tokens: [
      { id: 'root@pam!lab', secret: 'secret', privileges: { '/': ['*'] } },
      { id: 'pw@pve!ha', secret: 'secret', privileges },
    ],
    ...more,
  };
}

export function auth(_: string, { token }: Entry): string {
  return `PVEAPIToken=${token === 'pw' ? 'pw@pve!ha' : 'root@pam!lab'}=secret`;
}

/** Repeats the shell steps of the recordings, whose names are their commands: changes to the token's role, and to locks. */
export function shells(rights: Rights, files: readonly string[]): NonNullable<Part['before']> {
  let config: string | undefined;
  return Object.fromEntries(
    files.flatMap(recorded).map(({ name }) => [
      name,
      async (replay: Replay) => {
        const privs = /role modify PWvms --privs "([^"]*)"/.exec(name)?.[1];
        if (privs !== undefined) rights['/vms'] = privs.split(',');
        if (name.includes('acl delete /sdn')) rights['/sdn/zones/localnetwork'] = [];
        const pool = /role add PWpool --privs "([^"]*)"/.exec(name)?.[1];
        if (pool !== undefined)
          Object.assign(rights, {
            '/sdn/zones/localnetwork': ['SDN.Use'],
            '/pool/pwcopies': pool.split(','),
          });
        const [, node = '', vmid, lock = ''] = /(pve\d)# qm set (\d+) --lock (\w+)/.exec(name) ?? [];
        if (vmid !== undefined) edit(replay, node, Number(vmid), (text) => `${text}lock: ${lock}\n`, 'qemu');
        const [, added] =
          /# cat > \/etc\/pve\/qemu-server\/210\.conf \(all that follows was added\)\n([^]*)/.exec(name) ??
          [];
        if (added !== undefined) edit(replay, 'pve1', 210, (text) => `${(config ??= text)}${added}`, 'qemu');
        const unlocked = /# qm unlock (\d+)/.exec(name)?.[1];
        if (unlocked !== undefined) await replay.clock.run(replay.lab.unlockByHand(Number(unlocked)));
      },
    ]),
  );
}

/** Combines several actions before the same entry, in their order. */
export function together(...all: readonly NonNullable<Part['before']>[]): NonNullable<Part['before']> {
  const names = new Set(all.flatMap(Object.keys));
  return Object.fromEntries(
    [...names].map((name) => [
      name,
      async (replay: Replay) => {
        for (const one of all) await one[name]?.(replay);
      },
    ]),
  );
}

/** Lets time pass before each entry. The entries' names give their time since the beginning of the file. */
export function paced(file: string, start: number): NonNullable<Part['before']> {
  return Object.fromEntries(
    recorded(file).flatMap(({ name }) => {
      const seconds = /^\[T\+([\d.]+)s/.exec(name)?.[1];
      const at = (start + Number(seconds)) * 1000;
      return seconds === undefined
        ? []
        : [[name, ({ clock }: Replay) => clock.advanceTo(Math.max(at, clock.now()))]];
    }),
  );
}

/** A backup that started at that time. */
export function saved(start: number, vmid: number, time: string, more: Partial<BackupSpec> = {}): BackupSpec {
  return { vmid, storage: 'nas', ageSeconds: start - Date.parse(time) / 1000, ...more };
}

/** A copy of 201, or a guest made from one. */
export function copyOf201(vmid: number, node: string, more: Partial<VmSpec> = {}): VmSpec {
  return vm(vmid, node, { hostname: 'vm201', description: 'guest 201', mac: 'BC:24:11:00:02:01', ...more });
}

export const CUT = { net0: 'virtio=BC:24:11:00:02:01,bridge=vmbr0,link_down=1' };
