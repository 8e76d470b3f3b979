/** The reads about the cluster's configuration. Reads only. */

import type { Snapshot } from '../../model/cluster/backup-lock.ts';
import { guestLabel, type GuestRef } from '../../model/cluster/guest-kind.ts';
import { jobKeyEffect } from '../../model/cluster/job-keys.ts';
import type { Exclusions } from '../../model/cluster/node-version.ts';
import type { Policies } from '../../model/cluster/policies.ts';
import type { Replica, ReplicationJob } from '../../model/cluster/replication.ts';
import type { BackupJob, Retention, StorageSetting, StorageWith } from '../../model/cluster/storage.ts';
import type { TagAccess } from '../../model/cluster/tag-access.ts';
import { storageOf } from '../../model/cluster/volid.ts';
import { getCall, guestPath, path } from '../calls.ts';
import type { EndpointRotation } from '../http/endpoint-rotation.ts';
import { isStandardPhrase, RequestError } from '../http/failure.ts';
import type { CallOptions } from '../http/transport.ts';
import * as schemas from '../replies/inspect-schemas.ts';
import { locationOf, mountOf } from '../replies/location.ts';
import { GuestStatusReply, PermissionsReply, TasksReply, VersionReply } from '../replies/schemas.ts';
import { storageDefinitionsReply, type StorageSelection } from '../replies/storage-schema.ts';
import { createHardwareInspection, type HardwareInspection } from './hardware.ts';
import { readPolicies } from './policies.ts';
import { readTagAccess } from './tags.ts';

/** How many tasks are read. A job backs up all its guests in one task; ProxWarden and operators use one per guest. */
const BACKUP_TASKS_MAX = 10;
const defaultsCall = (node: string, storage: string): ReturnType<typeof getCall> =>
  getCall(`reading the backup defaults of ${node}`, node, path('nodes', node, 'vzdump', 'defaults'), {
    storage,
  });
const JOBS_CALL = getCall('reading the backup jobs', null, '/cluster/backup');

/** Each method throws PveError. */
export interface Inspection extends HardwareInspection {
  /** The node's clock, epoch ms in whole seconds. Needs Sys.Audit on the node. */
  nodeTime(node: string, options?: CallOptions): Promise<number>;
  /** The node's time zone, `Europe/Berlin`; undefined: not reported. Needs Sys.Audit on the node. */
  timeZone(node: string, options?: CallOptions): Promise<string | undefined>;
  /** Seconds that the node waits at boot before it starts its guests. Needs Sys.Audit on `/`. */
  onbootDelay(node: string, options?: CallOptions): Promise<number>;
  nodeVersion(node: string, options?: CallOptions): Promise<string>;
  /** When the node booted, epoch ms by its own clock, accurate to two seconds. Needs Sys.Audit on the node. */
  bootedAt(node: string, options?: CallOptions): Promise<number>;
  /** The node's memory in bytes, as it reports it. Needs Sys.Audit on the node. */
  memory(node: string, options?: CallOptions): Promise<{ readonly total: number; readonly used: number }>;
  /** Whether errors arrive through this endpoint without their text. It asks `node` for a guest that does not exist. */
  dropsErrorTexts(endpoint: string, node: string, options?: CallOptions): Promise<boolean>;
  /** A guest's MAC addresses, upper case. Needs VM.Audit on it. */
  macsOf(
    guest: { readonly type: 'lxc' | 'qemu'; readonly node: string; readonly vmid: number },
    options?: CallOptions,
  ): Promise<readonly string[]>;
  /** The guest's current status from its own node: `running`, `stopped`. Needs VM.Audit on it. */
  statusOf(guest: Parameters<Inspection['macsOf']>[0], options?: CallOptions): Promise<string>;
  /** The same; for a running virtual machine, the state of its QEMU: `running`, `paused`, `io-error`, `prelaunch`. */
  stateOf(guest: Parameters<Inspection['macsOf']>[0], options?: CallOptions): Promise<string>;
  /** Machine types that the node's QEMU supports: `pc-i440fx-10.1`, `pc-q35-9.2+pve1`. */
  machineTypes(node: string, options?: CallOptions): Promise<string[]>;
  /** Flags of the node's processor, as Linux names them: `avx2`. */
  processorFlags(node: string, options?: CallOptions): Promise<string[]>;
  /** `exclude-path`, `tmpdir` and `script` in the node's /etc/vzdump.conf. Needs Datastore.Audit on `storage`. */
  backupDefaults(
    node: string,
    storage: string,
    options?: CallOptions,
  ): Promise<{ paths: string[]; tmpdir: string | null; script: string | undefined }>;
  /** The backup jobs that exclude paths. Needs Sys.Audit on `/`. */
  excludingJobs(options?: CallOptions): Promise<Exclusions['jobs']>;
  /** All lines of a backup's notes, since lists of a Proxmox Backup Server only have the first one. */
  backupNotes(node: string, volid: string, options?: CallOptions): Promise<string>;
  /** Privileges by path; true: they also apply to the paths below it. */
  privileges(options?: CallOptions): Promise<Record<string, Record<string, boolean>>>;
  /**
   * The calling token; null: it may not read its own entry, which needs Sys.Audit on `/`. `expires`: epoch ms, null:
   * never.
   */
  token(
    user: string,
    token: string,
    options?: CallOptions,
  ): Promise<{ readonly expires: number | null; readonly separated: boolean } | null>;
  /** Scheduled backups, and the guests that they cover. Needs Sys.Audit on `/`. */
  backupJobs(options?: CallOptions): Promise<BackupJob[]>;
  /** UPIDs of the newest backup tasks that have ended on a node, newest first. Needs Sys.Audit on the node. */
  backupTasks(node: string, options?: CallOptions): Promise<string[]>;
  /** The storages and their settings. It fails if a selected setting is unreadable, so select no more than you use. */
  storages<K extends StorageSetting = StorageSetting>(
    options?: CallOptions & StorageSelection<K>,
  ): Promise<StorageWith<K>[]>;
  /** Votes by node, in corosync's configuration. Needs Sys.Audit on `/`. Empty for a stand-alone node. */
  votes(options?: CallOptions): Promise<Record<string, number>>;
  /**
   * The QDevice as the responding node sees it (`endpoint`: query only that one); null: there is none, or the node's
   * corosync-qdevice has stopped. `state`: `Connected`. Needs Sys.Audit on `/`.
   */
  qdevice(
    options?: CallOptions & { readonly endpoint?: string },
  ): Promise<{ readonly state: string; readonly host: string } | null>;
  /** A guest's snapshots. Needs VM.Audit on it. */
  snapshots(node: string, guest: GuestRef, options?: CallOptions): Promise<Snapshot[]>;
  /** The tags that the calling token may set. Without Sys.Audit on `/` only the explicitly allowed ones are known. */
  tagAccess(options?: CallOptions): Promise<TagAccess>;
  policies(options?: CallOptions): Promise<Policies>;
  /** The replication jobs of the guests on which the token has VM.Audit. */
  replicationJobs(options?: CallOptions): Promise<ReplicationJob[]>;
  /** The replicas of a node's guests. Needs quorum. */
  replicas(node: string, options?: CallOptions): Promise<Replica[]>;
}

export function createInspection({ sendTo, read }: Pick<EndpointRotation, 'sendTo' | 'read'>): Inspection {
  async function guestsOf(id: string, options?: CallOptions): Promise<BackupJob['guests']> {
    const call = getCall(
      `reading the guests of backup job ${id}`,
      null,
      path('cluster', 'backup', id, 'included_volumes'),
    );
    const { children } = await read(call, schemas.IncludedVolumesReply, options);
    return children.filter(({ type }) => type !== 'unknown').map((guest) => guest.id);
  }

  async function statusReply(
    { type, node, vmid }: Parameters<Inspection['macsOf']>[0],
    options?: CallOptions,
  ) {
    const where = path('nodes', node, type, vmid, 'status', 'current');
    return read(
      getCall(`reading the state of guest ${vmid} on ${node}`, node, where),
      GuestStatusReply,
      options,
    );
  }

  return {
    ...createHardwareInspection(read),
    async nodeTime(node, options) {
      const call = getCall(`reading the clock of ${node}`, node, path('nodes', node, 'time'));
      return (await read(call, schemas.NodeTimeReply, options)).time * 1000;
    },
    async timeZone(node, options) {
      const call = getCall(`reading the time zone of ${node}`, node, path('nodes', node, 'time'));
      return (await read(call, schemas.NodeTimeReply, options)).timezone;
    },
    async onbootDelay(node, options) {
      const call = getCall(`reading the start delay of ${node}`, node, path('nodes', node, 'config'));
      return (await read(call, schemas.NodeConfigReply, options))['startall-onboot-delay'];
    },
    async nodeVersion(node, options) {
      const call = getCall(`reading the version of ${node}`, node, path('nodes', node, 'version'));
      return (await read(call, VersionReply, options)).version;
    },
    async bootedAt(node, options) {
      const status = getCall(`reading the uptime of ${node}`, node, path('nodes', node, 'status'));
      const time = getCall(`reading the clock of ${node}`, node, path('nodes', node, 'time'));
      const [{ uptime }, now] = await Promise.all([
        read(status, schemas.UptimeReply, options),
        read(time, schemas.NodeTimeReply, options),
      ]);
      return (now.time - uptime) * 1000;
    },
    async memory(node, options) {
      const call = getCall(`reading the memory of ${node}`, node, path('nodes', node, 'status'));
      return (await read(call, schemas.MemoryReply, options)).memory;
    },
    async dropsErrorTexts(endpoint, node, options) {
      const call = getCall(
        'checking the text of an error',
        node,
        path('nodes', node, 'lxc', 999_999_999, 'config'),
      );
      try {
        await sendTo(endpoint, call, schemas.GuestNetsReply, options);
        return false;
      } catch (error) {
        if (!(error instanceof RequestError) || (error.status !== 500 && error.status !== 403)) throw error;
        return isStandardPhrase(error.status, error.raw);
      }
    },
    async macsOf({ type, node, vmid }, options) {
      const where = path('nodes', node, type, vmid, 'config');
      const call = getCall(`reading the configuration of guest ${vmid} on ${node}`, node, where);
      const config = await read(call, schemas.GuestNetsReply, options);
      const nets = Object.entries(config).flatMap(([key, value]) =>
        /^net\d+$/.test(key) ? [String(value).toUpperCase()] : [],
      );
      return nets.flatMap((net) => net.match(/(?:[0-9A-F]{2}:){5}[0-9A-F]{2}/) ?? []);
    },
    statusOf: async (guest, options) => (await statusReply(guest, options)).status,
    async stateOf(guest, options) {
      const { status, qmpstatus } = await statusReply(guest, options);
      return status === 'running' ? (qmpstatus ?? status) : status;
    },
    async machineTypes(node, options) {
      const where = path('nodes', node, 'capabilities', 'qemu', 'machines');
      const call = getCall(`reading the machine types of ${node}`, node, where);
      return (await read(call, schemas.MachineTypesReply, options)).map(({ id }) => id);
    },
    async processorFlags(node, options) {
      const call = getCall(`reading the CPU of ${node}`, node, path('nodes', node, 'status'));
      return (await read(call, schemas.ProcessorReply, options)).cpuinfo.flags.split(/\s+/);
    },
    async backupDefaults(node, storage, options) {
      const reply = await read(defaultsCall(node, storage), schemas.VzdumpDefaultsReply, options);
      return { paths: pathsIn(reply['exclude-path']), tmpdir: reply.tmpdir ?? null, script: reply.script };
    },
    async excludingJobs(options) {
      const jobs = await read(JOBS_CALL, schemas.BackupJobsReply, options);
      // A disabled job counts too, since its backups are still there.
      return Promise.all(
        jobs
          .filter((job) => pathsIn(job['exclude-path']).length > 0)
          .map(async (job) => ({
            id: job.id,
            storage: job.storage ?? null,
            vmids: [...(await guestsOf(job.id, options))],
            paths: pathsIn(job['exclude-path']),
          })),
      );
    },
    async backupNotes(node, volid, options) {
      const where = path('nodes', node, 'storage', storageOf(volid), 'content', volid);
      const call = getCall(`reading the notes of backup ${volid}`, node, where);
      return (await read(call, schemas.VolumeReply, options)).notes;
    },
    async snapshots(node, guest, options) {
      const where = guestPath(node, guest, 'snapshot');
      const call = getCall(`reading the snapshots of ${guestLabel(guest)}`, node, where);
      // The list also has an entry for the guest's current state.
      return (await read(call, schemas.SnapshotsReply, options))
        .filter(({ name }) => name !== 'current')
        .map(({ name, snapstate, snaptime }) => ({
          name,
          isUnfinished: snapstate !== undefined,
          at: snaptime === undefined ? undefined : snaptime * 1000,
        }));
    },
    async privileges(options) {
      const call = getCall('reading the token’s privileges', null, '/access/permissions');
      return read(call, PermissionsReply, options);
    },
    async token(user, token, options) {
      // The token's entry is read from the list of users, since a token may not read it directly.
      const call = getCall('reading when the token expires', null, '/access/users', { full: 1 });
      const users = await read(call, schemas.UsersReply, options);
      const found = users
        .find((candidate) => candidate.userid === user)
        ?.tokens.find((candidate) => candidate.tokenid === token);
      if (found === undefined) return null;
      const { expire, privsep } = found;
      return { expires: expire === 0 ? null : expire * 1000, separated: privsep };
    },
    async backupJobs(options) {
      const jobs = await read(JOBS_CALL, schemas.BackupJobsReply, options);
      return Promise.all(
        jobs.map(async (job) => ({
          id: job.id,
          enabled: job.enabled,
          storage: job.storage ?? null,
          schedule: job.schedule ?? null,
          ...(job['next-run'] === undefined ? {} : { nextRunAt: job['next-run'] * 1000 }),
          mode: job.mode ?? null,
          byVmid: job.vmid !== undefined,
          vmids: vmidsIn(job.vmid),
          excluded: vmidsIn(job.exclude),
          pool: job.pool ?? null,
          ...(job.node === undefined ? {} : { node: job.node }),
          retention: job['prune-backups'] === undefined ? null : retention(job['prune-backups']),
          guests: await guestsOf(job.id, options),
          ...(job.comment === undefined ? {} : { comment: job.comment }),
          ...(pathsIn(job['exclude-path']).length === 0 ? {} : { excludesPaths: true as const }),
          ...uncheckedKeys(job),
        })),
      );
    },
    async backupTasks(node, options) {
      const query = { typefilter: 'vzdump', source: 'archive', limit: BACKUP_TASKS_MAX };
      const call = getCall(`reading the backup tasks of ${node}`, node, path('nodes', node, 'tasks'), query);
      return (await read(call, TasksReply, options)).map(({ upid }) => upid);
    },
    async storages({ settings, only, isNeeded, ...options } = {}) {
      const reply = await read(
        getCall('reading the storages', null, '/storage'),
        storageDefinitionsReply({ settings, only, isNeeded }),
        options,
      );
      return reply.map((entry) => ({
        storage: entry.storage,
        type: entry.type,
        shared: entry.shared,
        disabled: entry.disable,
        sparse: entry.sparse,
        retention: retention(entry['prune-backups'] ?? ''),
        encryptionKey: entry['encryption-key'] ?? null,
        maxProtected: entry['max-protected-backups'] ?? null,
        ...(entry.nodes === undefined ? {} : { nodes: entry.nodes.split(',') }),
        ...(entry.server === undefined ? {} : { server: entry.server }),
        location: locationOf(entry),
        mount: mountOf(entry),
      }));
    },
    async votes(options) {
      const call = getCall('reading the cluster’s votes', null, '/cluster/config/nodes');
      const reply = await read(call, schemas.ConfigNodesReply, options);
      return Object.fromEntries(reply.map(({ node, quorum_votes: votes }) => [node, votes]));
    },
    async qdevice({ endpoint, ...options } = {}) {
      const call = getCall('reading the state of the QDevice', null, '/cluster/config/qdevice');
      const reply = await (endpoint === undefined
        ? read(call, schemas.QdeviceReply, options)
        : sendTo(endpoint, call, schemas.QdeviceReply, options));
      return Object.keys(reply).length === 0
        ? null
        : { state: reply.State ?? 'unknown', host: reply['QNetd host'] ?? '' };
    },
    policies: (options) => readPolicies({ read }, options),
    tagAccess: (options) => readTagAccess({ read }, options),
    async replicationJobs(options) {
      const call = getCall('reading the replication jobs', null, '/cluster/replication');
      const reply = await read(call, schemas.ReplicationReply, options);
      return reply.map((job) => ({
        id: job.id,
        vmid: job.guest,
        source: job.source ?? null,
        target: job.target,
        schedule: job.schedule ?? null,
        enabled: !job.disable,
        isBeingRemoved: job.remove_job !== undefined,
      }));
    },
    async replicas(node, options) {
      const call = getCall(
        `reading the replication status of ${node}`,
        node,
        path('nodes', node, 'replication'),
      );
      return (await read(call, schemas.ReplicationStatusReply, options))
        .filter((job) => job.last_sync > 0)
        .map((job) => ({ job: job.id, vmid: job.guest, target: job.target, syncedAt: job.last_sync * 1000 }));
    },
  };
}

/** The retention: `keep-last=3,keep-daily=7`, or the same as an object. */
function retention(given: string | Readonly<Record<string, number | boolean>>): Retention {
  const pairs =
    typeof given === 'string'
      ? given.split(',').map((part) => part.split('=').map((word) => word.trim()))
      : Object.entries(given).map(([name, value]) => [name, String(Number(value))]);
  return Object.fromEntries(
    pairs.flatMap(([name = '', value = '']) =>
      /^[1-9]\d*$/.test(value) ? [[name, Number(value)] as const] : [],
    ),
  );
}

function vmidsIn(list = ''): number[] {
  return list.split(/[\s,;]+/).flatMap((id) => (/^\d+$/.test(id) ? [Number(id)] : []));
}

function pathsIn(given: string | readonly string[] = []): string[] {
  const paths = typeof given === 'string' ? given.replaceAll('\0', ',').split(',') : given;
  return paths.map((each) => each.trim()).filter((each) => each !== '');
}

function uncheckedKeys(job: object): Pick<BackupJob, 'unchecked'> {
  const unchecked = Object.keys(job).filter((key) => (jobKeyEffect(key) ?? 'opaque') === 'opaque');
  return unchecked.length === 0 ? {} : { unchecked };
}
