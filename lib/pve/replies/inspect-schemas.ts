/** The replies about the cluster's configuration. Loose, like those in replies/schemas.ts. */

import * as z from 'zod';
import { lenient, listOf, omitted } from './reply.ts';
import { flag, label, integer, nodeName, number, seconds, text } from './scalars.ts';

/** In the schema this is a list. 9.1 returns the defaults as comma-separated text, and older jobs have NUL between. */
const excludePath = omitted(z.union([text, z.array(text)]));

export const VzdumpDefaultsReply = z.looseObject({
  'exclude-path': excludePath,
  tmpdir: omitted(text),
  script: omitted(text),
});

/** A backup; without notes the field is missing, or empty. */
export const VolumeReply = z.looseObject({ notes: omitted(text, '') });

export const SnapshotsReply = listOf(
  z.looseObject({ name: label, snapstate: omitted(text), snaptime: lenient(number) }),
);

/** `/nodes/N/status`, seconds. */
export const UptimeReply = z.looseObject({ uptime: number });

/** Another part of the same reply, bytes. */
export const MemoryReply = z.looseObject({ memory: z.looseObject({ total: number, used: number }) });

/** `/nodes/N/capabilities/qemu/machines`. */
export const MachineTypesReply = listOf(z.looseObject({ id: text }));

export const ProcessorReply = z.looseObject({ cpuinfo: z.looseObject({ flags: text }) });

/** A config of either kind of guest, for its `net0` … */
export const GuestNetsReply = z.looseObject({});

/** `time` is UTC; `localtime` is the same moment on the node's wall clock. */
export const NodeTimeReply = z.looseObject({ time: seconds, timezone: lenient(text) });

export const NodeConfigReply = z.looseObject({ 'startall-onboot-delay': omitted(number, 0) });

const RETENTION_RULE = /^(?:[\w-]+ *= *(?:\d+|on|off|yes|no|true|false))?$/i;

/** Retention as a property string (`keep-last=3`, as in GET /storage) or as an object (as in the schema for jobs). */
export const Retention = z.union([
  z.string().refine((rules) => rules.split(',').every((rule) => RETENTION_RULE.test(rule.trim()))),
  z.record(z.string(), omitted(z.union([number, flag]), 0)),
]);

/** Jobs and storages are sections of config files, which only have the keys that are set. */
export const BackupJobsReply = listOf(
  z.looseObject({
    id: text,
    enabled: omitted(flag, true),
    storage: omitted(text),
    schedule: omitted(text),
    'next-run': omitted(integer),
    comment: omitted(text),
    mode: omitted(text),
    vmid: omitted(text),
    exclude: omitted(text),
    'exclude-path': excludePath,
    pool: omitted(text),
    node: omitted(text),
    'prune-backups': omitted(Retention),
  }),
);

/** The guests are the children of the root. A deleted guest that the job still names has the type `unknown`. */
export const IncludedVolumesReply = z.looseObject({
  children: listOf(z.looseObject({ id: integer, type: text })),
});

/** The nodes in corosync.conf, where a node without `quorum_votes` has one vote. Empty for a stand-alone node. */
export const ConfigNodesReply = listOf(z.looseObject({ node: text, quorum_votes: omitted(number, 1) }));

/** unmeasured: from Proxmox's source. Empty without a QDevice, and where corosync-qdevice does not run. */
export const QdeviceReply = omitted(
  z.looseObject({ Model: lenient(text), State: lenient(text), 'QNetd host': lenient(text) }),
  {},
);

const replicationJob = { id: text.pipe(z.string().regex(/^\d+-\d+$/)), guest: integer, target: nodeName };

export const ReplicationReply = listOf(
  z.looseObject({
    ...replicationJob,
    source: omitted(nodeName),
    // Restricted, because it becomes part of a command.
    schedule: omitted(text.pipe(z.string().regex(/^[\w*,./: -]*$/))),
    disable: omitted(flag, false),
    remove_job: omitted(text),
  }),
);

/** `last_sync` is 0 until the first successful run. */
export const ReplicationStatusReply = listOf(
  z.looseObject({ ...replicationJob, last_sync: omitted(seconds, 0) }),
);

/** With `full=1`. For a user without tokens, such as root on a new cluster, `tokens` is null. */
export const UsersReply = listOf(
  z.looseObject({
    userid: text,
    tokens: omitted(listOf(z.looseObject({ tokenid: text, expire: seconds, privsep: flag })), []),
  }),
);
