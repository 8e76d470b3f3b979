/** Explains which backup storages two stand-alone nodes lack, with the commands that add them. Pure. */

import { isLocalhost } from '../../../util/address.ts';
import { listed, plainText, shellWord } from '../../../util/text.ts';
import {
  addStorageCommands,
  createNamespaceCommands,
} from '../../doctor/decide/backups/shared-backup-directory.ts';
import {
  accessOf,
  commonVmids,
  jobsWriting,
  otherOf,
  survivingStores,
  type Access,
  type Member,
  type Members,
  type Store,
} from '../inventory/draft/pair-storages.ts';

export interface Instruction {
  readonly text: string;
  readonly commands: readonly string[];
}

const DATASTORE = 'proxwarden';
const DATASTORE_PATH = '/srv/proxwarden-backups';
const SERVER_USER = 'proxwarden@pbs';

/** What gives this node a storage for its backups. */
export function storageInstructions(
  member: Member,
  members: Members,
  stores: readonly Store[],
): Instruction[] {
  const [crowded] = survivingStores(stores, members, member);
  if (crowded !== undefined) return separateDirectory(crowded, member, members);
  for (const store of stores.filter(({ host }) => host !== member)) {
    const known = store.accesses.find(({ definition }) => definition.location.server !== undefined);
    if (known !== undefined) return completeAccess(store, known, members);
  }
  return [newServer(otherOf(members, member), member, members)];
}

function separateDirectory(store: Store, member: Member, members: Members): Instruction[] {
  const { cluster } = member;
  const own = accessOf(store, member)?.definition;
  if (own === undefined) return [];
  const id = `${own.storage}-${cluster}`;
  const vmids = listed(commonVmids(members).map(String), 10);
  return [member, otherOf(members, member)].map((node) => ({
    text:
      node === member
        ? `Both nodes use the same vmids (${vmids}), so they would prune each other's backups on ${own.storage}. To give ${cluster} a separate place there, run on ${cluster}:`
        : `Then run on ${node.cluster}:`,
    commands: [
      ...(node === member ? createNamespaceCommands(own, cluster) : []),
      ...addStorageCommands(accessOf(store, node)?.definition ?? own, id, cluster),
      ...(node === member ? jobsWriting(store, member) : []).map(
        (job) => `pvesh set ${shellWord(`/cluster/backup/${job}`)} --storage ${id}`,
      ),
    ],
  }));
}

/** The server exists, but not both nodes can use it. */
function completeAccess(store: Store, known: Access, members: Members): Instruction[] {
  const { storage, location, encryptionKey } = known.definition;
  const isTaken = members.some(
    (node) =>
      node.definitions.some((each) => each.storage === storage) &&
      !store.accesses.some(({ member, view }) => member === node && view.storage === storage),
  );
  const id = isTaken
    ? freeId(`${known.definition.type}-${store.host?.cluster ?? 'shared'}`, members)
    : storage;
  return members
    .filter((node) => accessOf(store, node) === undefined)
    .map((node): Instruction => {
      const inactive = store.accesses.find(({ member, isAmbiguous }) => member === node && !isAmbiguous);
      if (inactive !== undefined)
        return {
          text: `The storage ${inactive.view.storage} is not active on ${node.cluster}. To see why, run there:`,
          commands: [`pvesm status --storage ${inactive.view.storage}`],
        };
      const { server = '', pbs, directory } = location;
      const address = isLocalhost(server) ? (known.member.addresses[0] ?? server) : server;
      const why = `${node.cluster} needs the storage that ${known.member.cluster} calls ${storage}${isTaken ? ', under an ID that means the same on both nodes' : ''}.`;
      if (pbs === undefined || encryptionKey !== null)
        return {
          text: `${why} Add it as ${id} (Datacenter → Storage), with the server ${plainText(address)}${pbs === undefined ? '' : ' and the same encryption key'}.`,
          commands: [],
        };
      const namespace = directory.split('/').slice(1).join('/') || undefined;
      const options = Object.entries({ server: address, ...pbs, namespace }).flatMap(([option, value]) =>
        value === undefined ? [] : [`--${option} ${shellWord(value)}`],
      );
      // Without a value, pvesm asks for the password.
      return { text: `${why} Run there:`, commands: [`pvesm add pbs ${id} ${options.join(' ')} --password`] };
    });
}

function newServer(host: Member, client: Member, members: Members): Instruction {
  const id = freeId(`pbs-${host.cluster}`, members);
  const [server = '', other = ''] = [host, client].map(({ addresses }) => addresses[0]);
  return {
    text: `${client.cluster} needs a backup storage that survives its failure. On ${host.cluster}, add the package repository of Proxmox Backup Server as its manual describes, and run these commands. Replace ${DATASTORE_PATH} if the system disk is too small.`,
    commands: [
      ...serverCommands(id, shellWord(server)),
      `$ADD && echo "$ADD" | ssh ${shellWord(`root@${other}`)} sh`,
    ],
  };
}

/** The same for the nodes of a cluster, which share their storage entries. */
export function clusterServerInstruction(): Instruction {
  return {
    text: `A backup server on each node needs less space, because it stores only changes. On each node, add the package repository of Proxmox Backup Server as its manual describes, and run these commands with a data disk in place of ${DATASTORE_PATH}. Then follow “Several storages” in docs/backups.md.`,
    commands: [...serverCommands('pbs-$(hostname -s)', '$(hostname -i | cut -d" " -f1)'), '$ADD'],
  };
}

/**
 * Installs a server, and sets ADD to the command that adds its storage. The password is generated on the node, and is
 * neither shown nor kept in the shell's history.
 */
function serverCommands(id: string, server: string): string[] {
  const manager = 'proxmox-backup-manager';
  return [
    'apt install -y proxmox-backup-server </dev/null',
    `${manager} datastore create ${DATASTORE} ${DATASTORE_PATH} --gc-schedule daily`,
    `${manager} prune-job create ${DATASTORE} --store ${DATASTORE} --schedule daily --keep-last 3 --keep-daily 7 --keep-weekly 4 --max-depth 0`,
    'PW=$(openssl rand -hex 24)',
    'FP=$(openssl x509 -in /etc/proxmox-backup/proxy.pem -noout -fingerprint -sha256 | cut -d= -f2)',
    `${manager} user create ${SERVER_USER} --password $PW`,
    `${manager} acl update /datastore/${DATASTORE} DatastorePowerUser --auth-id ${SERVER_USER}`,
    `ADD="pvesm add pbs ${id} --server ${server} --datastore ${DATASTORE} --username ${SERVER_USER} --password $PW --fingerprint $FP"`,
  ];
}

function freeId(wanted: string, members: Members): string {
  for (let n = 1; ; n += 1) {
    const id = n === 1 ? wanted : `${wanted}-${n}`;
    if (
      !members.some(({ definitions, surveyed }) =>
        [...definitions, ...surveyed.storages].some(({ storage }) => storage === id),
      )
    )
      return id;
  }
}
