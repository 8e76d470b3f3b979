/** The replies that only `doctor` reads, about the cluster's configuration. Loose, like those in schemas.ts. */
import * as z from 'zod';
import { extra, flag, listOf, number, seconds, text, whole } from './scalars.ts';

/** In the schema this is a list; 9.1 answers with comma-separated text. */
export const VzdumpDefaultsReply = z.looseObject({
  'exclude-path': z.union([z.string(), z.array(z.string())]).optional(),
});

/** A backup; without notes the field is missing, or empty. */
export const VolumeReply = z.looseObject({ notes: extra(z.string()) });

export const SnapshotsReply = z.array(z.looseObject({ name: z.string() }));

/** `/nodes/N/status`, seconds. */
export const UptimeReply = z.looseObject({ uptime: number });

/** `/nodes/N/capabilities/qemu/machines`. */
export const MachineTypesReply = z.array(z.looseObject({ id: z.string() }));

export const ProcessorReply = z.looseObject({ cpuinfo: z.looseObject({ flags: z.string() }) });

/** A config of either kind of guest, for its `net0` … */
export const GuestNetsReply = z.looseObject({});

/** `time` is UTC; `localtime` is the same moment on the node's wall clock. */
export const NodeTimeReply = z.looseObject({ time: seconds, timezone: z.string().optional() });

/** Retention as a property string (`keep-last=3`, as in GET /storage) or taken apart (as the schema has it for jobs). */
const Retention = z.union([z.string(), z.record(z.string(), z.union([number, flag]))]);

/** unmeasured: from the schema. */
export const BackupJobsReply = listOf(
  z.looseObject({
    id: z.string(),
    enabled: flag.default(true),
    storage: extra(z.string()),
    schedule: extra(z.string()),
    mode: extra(z.string()),
    vmid: extra(text),
    exclude: extra(text),
    pool: extra(z.string()),
    node: extra(z.string()),
    'prune-backups': extra(Retention),
  }),
);

/** unmeasured: from the schema. The guests are the children of the root. */
export const IncludedVolumesReply = z.looseObject({
  children: listOf(z.looseObject({ id: whole, type: z.string().catch('lxc') })).default([]),
});

export const StorageDefinitionsReply = listOf(
  z.looseObject({
    storage: text,
    type: z.string().catch(''),
    shared: flag.catch(false),
    disable: flag.catch(false),
    'prune-backups': extra(Retention),
    'encryption-key': extra(text),
  }),
);

/** Measured on a stand-alone node only (empty); a cluster's entries are those of `nodelist` in config/join. */
export const ConfigNodesReply = listOf(
  z.looseObject({ node: extra(text), name: extra(text), quorum_votes: number.default(1) }),
);

/** unmeasured: from Proxmox's source. Empty without a QDevice, and where corosync-qdevice does not run. */
export const QdeviceReply = z
  .looseObject({
    Model: extra(z.string()),
    State: extra(z.string()),
    'QNetd host': extra(z.string()),
  })
  .nullable();

/** unmeasured: from Proxmox's source. */
export const ReplicationReply = listOf(z.looseObject({ guest: whole, disable: flag.default(false) }));

/** unmeasured: with `full=1`, from Proxmox's source. */
export const UsersReply = listOf(
  z.looseObject({
    userid: z.string(),
    tokens: z
      .array(z.looseObject({ tokenid: z.string(), expire: seconds.default(0), privsep: flag.default(true) }))
      .nullish()
      .transform((tokens) => tokens ?? []),
  }),
);
