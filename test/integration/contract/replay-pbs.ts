/** Recordings with a real Proxmox Backup Server (4.2.1) and Proxmox VE 9.2.11. */

import type { BackupSpec, StorageSpec, WorldSpec } from '../../../lib/lab/spec.ts';
import { at, container, ROOT } from './replay-world.ts';
import type { Part, Replay } from './replay.ts';

const KEY = '85:9b:5e:df:6a:70:ae:54:cd:fd:aa:f2:3f:26:7e:99:68:99:07:30:c6:b5:20:b3:f8:bf:e9:7d:1f:19:91:ad';

function ct(vmid: number, node: string, hostname: string, diskMiB = 61): WorldSpec['containers'][number] {
  return container(vmid, node, {
    hostname,
    memoryMiB: 64,
    diskMiB,
    ...(vmid < 130 ? { onboot: true } : {}),
    config: {
      swap: '0',
      ...(vmid < 130 ? { cores: '1' } : {}),
      net0: `name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:02:${String(vmid % 100).padStart(2, '0')},ip=10.199.9.${vmid}/24,type=veth`,
    },
  });
}

function server(id = 'pbs', more: Partial<StorageSpec> = {}): StorageSpec {
  return { id, type: 'pbs', path: '', content: ['backup'], ...more };
}

function world(start: number, backups: readonly (readonly [number, string, string?])[] = []): WorldSpec {
  return {
    cluster: 'labpbs',
    version: '9.2.11',
    nodes: [1, 2].map((index) => ({ name: `pve${index}`, ip: `10.199.9.${index + 10}` })),
    storages: [
      {
        id: 'local',
        path: '/var/lib/vz',
        content: ['vztmpl', 'images', 'rootdir', 'backup', 'snippets', 'iso'],
      },
      { id: 'nas', path: '/mnt/nas', content: ['backup'], shared: true },
      server(),
    ],
    throughputMiB: 5_000,
    users: [ROOT],
    containers: [
      ct(101, 'pve1', 'web1'),
      ct(102, 'pve2', 'web2'),
      ct(130, 'pve1', 'big', 512),
      ct(140, 'pve1', 'four'),
    ],
    backups: backups.map(([vmid, time, notes = '']): BackupSpec => ({
      vmid,
      storage: 'pbs',
      ageSeconds: start - Date.parse(time) / 1000,
      notes,
    })),
    tokens: [{ id: 'root@pam!lab', secret: 'secret', privileges: { '/': ['*'] } }],
  };
}

function becomes(word: string, storage = 'pbs') {
  return ({ lab }: Replay): void => lab.storages.servers.set(storage, word);
}

const NOT_THERE: Part['skip'] = [
  [/prunebackups/, 'endpoint not in the lab: prunebackups'],
  [/storage config|key is taken away|storage gets a key/, 'endpoint not in the lab: changing storages'],
  [/resources$/, 'a newly added storage has no status yet'],
];

const BASICS = at('6B2C75E4');
export const pbsBasics: Part = {
  files: ['pbs/01-basics'],
  start: BASICS,
  world: world(BASICS),
  skip: NOT_THERE,
};

const AWAY = at('6B2C73D6');
export const pbsAway: Part = {
  files: ['pbs/02-away'],
  start: AWAY,
  world: world(AWAY, [[101, '2026-12-24T01:00:00Z']]),
  before: {
    'refused/storages of the node': becomes('refusing'),
    'silent/storages of the node': becomes('silent'),
  },
  skip: NOT_THERE,
};

function spoils(trouble: 'missing' | 'corrupt' | 'empty') {
  return ({ lab }: Replay): void =>
    lab.storages.spoilChunk(lab.status().backups.at(-1)?.volid ?? '', trouble);
}

const BROKEN = at('6B2C768C');
export const pbsBrokenOff: Part = {
  files: ['pbs/03-restore-broken-off'],
  start: BROKEN,
  world: world(BROKEN),
  before: {
    'a chunk is missing/restore': spoils('missing'),
    'a chunk is corrupt/restore': spoils('corrupt'),
    'a chunk is empty (after a power cut)/restore': spoils('empty'),
  },
  skip: [
    ...NOT_THERE,
    [/restore, then: |the same restore, after/, 'the time of the server’s failure was not recorded'],
  ],
};

const NOTES = at('6B2C78FC');
export const pbsNotes: Part = {
  files: ['pbs/04-notes-protection'],
  start: NOTES,
  world: world(NOTES),
  before: { 'delete a protected one': becomes('DatastoreBackup') },
  skip: NOT_THERE,
};

const ENCRYPTED = at('6B2C7926');
const PLAIN = '2026-12-24T01:44:28Z';
export const pbsEncrypted: Part = {
  files: ['pbs/05-encrypted'],
  start: ENCRYPTED,
  world: {
    ...world(ENCRYPTED, [[140, PLAIN, 'before the upgrade']]),
    storages: [...world(0).storages.filter(({ id }) => id !== 'pbs'), server('pbs', { encryptionKey: KEY })],
  },
  skip: [...NOT_THERE, [/without the key|another key/, 'endpoint not in the lab: changing storages']],
};

const MAINTAINED = at('6B2C79FB');
export const pbsMaintenance: Part = {
  files: ['pbs/07-maintenance'],
  start: MAINTAINED,
  world: world(MAINTAINED, [[140, PLAIN]]),
  before: {
    '#0': becomes('read-only'),
    'offline: storages': async (replay) => {
      await replay.does('DELETE', '/nodes/pve1/lxc/943');
      becomes('offline')(replay);
    },
  },
  skip: [...NOT_THERE, [/content$/, 'lists backups that were verified in skipped recordings']],
};

const RIGHTS = at('6B2C7BDB');
export const pbsRights: Part = {
  files: ['pbs/09-rights-full-namespace'],
  start: RIGHTS,
  world: {
    ...world(RIGHTS),
    storages: [
      ...world(0).storages.filter(({ id }) => id !== 'pbs'),
      ...['reader', 'audit', 'other', 'power', 'tiny'].map((id) => server(id)),
      server('inns', { namespace: 'home' }),
    ],
    backups: ['reader', 'audit', 'other', 'power'].map((storage) => ({
      vmid: 102,
      storage,
      ageSeconds: RIGHTS - Date.parse('2026-12-24T01:31:54Z') / 1000,
    })),
  },
  before: {
    '#0': (replay) => {
      becomes('DatastoreReader', 'reader')(replay);
      becomes('DatastoreAudit', 'audit')(replay);
      becomes('DatastoreBackup', 'other')(replay);
      for (const storage of ['other', 'power']) replay.lab.storages.servers.give(storage, 102, 'pw@pbs');
    },
    'tiny/vzdump onto a full datastore': ({ lab }) => lab.fill('tiny'),
  },
  skip: [
    ...NOT_THERE,
    [/storages of the node|(reader|audit)\/content/, 'one datastore behind several storages'],
  ],
};

const RENEWED = at('6B2C7CB7');
export const pbsCertificate: Part = {
  files: ['pbs/10-gc-certificate'],
  start: RENEWED,
  world: world(RENEWED, [[102, '2026-12-24T01:58:52Z']]),
  before: { 'renewed certificate/status': becomes('under another certificate') },
  skip: NOT_THERE,
};

const UNDER_WAY = at('6B2C7CEE');
export const pbsUnderWay: Part = {
  files: ['pbs/11-backup-under-way'],
  // The snapshot is named after the next second.
  start: UNDER_WAY + 1,
  // The backup is slow enough to be observed while it runs.
  world: {
    ...world(UNDER_WAY + 1, [[130, '2026-12-24T01:34:06Z', 'big']]),
    throughputMiB: 5,
    containers: [{ ...ct(130, 'pve1', 'big', 512), running: false }],
  },
  skip: [...NOT_THERE, [/content/, 'lists a backup that was verified in skipped recordings']],
};
