/** The settings of a guest, and of all guests under `defaults`. */
import * as z from 'zod';
import { drillAndStandbyShape } from './drill-standby.ts';
import { check, hook } from './checks.ts';
import * as f from './fields.ts';
import { restoreShape } from './restore.ts';
import type { RetentionPolicy } from '../../model/inventory/inventory.ts';

export const hooks = f.strict({
  before: z
    .array(hook)
    .max(20)
    .optional()
    .describe('Programs that are run before anything is changed; one that fails stops the failover.'),
  after: z
    .array(hook)
    .max(20)
    .optional()
    .describe('Programs that are run once the copy has been verified: DNS, a load balancer, a message.'),
});

const keepCount = f.count(0, 10_000).optional();

/** `keep: 3`, or numbers as in PVE's prune-backups. */
const keep = z.union(
  [
    f.count(1, 10_000).transform((last) => keepPolicy({ last })),
    f
      .strict({
        last: keepCount.describe('The newest.'),
        hourly: keepCount.describe('The newest of each of so many hours with backups.'),
        daily: keepCount.describe('The newest of each of so many days.'),
        weekly: keepCount.describe('The newest of each of so many weeks.'),
        monthly: keepCount.describe('The newest of each of so many months.'),
        yearly: keepCount.describe('The newest of each of so many years.'),
      })
      .transform((given, context): RetentionPolicy => {
        const policy = keepPolicy(given);
        return Object.values(policy).some((count) => count > 0)
          ? policy
          : f.refuse(context, 'keeps nothing', 'write keep: 3, or leave it out: then nothing is pruned');
      }),
  ],
  {
    error: f.issueMessage(
      'is no number and no mapping',
      'write keep: 3, or keep: { last: 3, daily: 7, weekly: 4 }',
    ),
  },
);

function keepPolicy(given: { readonly [K in keyof RetentionPolicy]?: number | undefined }): RetentionPolicy {
  const { last = 0, hourly = 0, daily = 0, weekly = 0, monthly = 0, yearly = 0 } = given;
  return { last, hourly, daily, weekly, monthly, yearly };
}

const backup = f.strict({
  storage: f.storageName
    .optional()
    .describe(
      'Name of the Proxmox storage that holds its backups (a NAS, a Proxmox Backup Server). Required for modes protect and observe.',
    )
    .meta({ written: ['nas'] }),
  storageIn: z
    .record(f.clusterName, f.storageName)
    .optional()
    .describe('What that very storage is called in other clusters. Default: the same.')
    .meta({ written: [{ office: 'nas2' }] }),
  maxAge: f
    .duration()
    .optional()
    .describe(
      'Its RPO: the oldest backup that may be used, and so the data loss that is accepted in advance. Older ones block a failover. Default 24h.',
    )
    .meta({ written: ['24h'] }),
  beforeFailover: z
    .enum(['when-source-alive', 'never'])
    .optional()
    .describe(
      'when-source-alive: while its node lives it is stopped, backed up, and exactly that backup is used, so that nothing is lost. never: the newest usable one is used. Default when-source-alive.',
    ),
  requireVerified: z
    .boolean()
    .optional()
    .describe('true: only backups that a Proxmox Backup Server has verified are used. Default false.'),
  mode: z
    .enum(['auto', 'snapshot', 'suspend', 'stop'])
    .optional()
    .describe(
      'How `backup NAME` makes backups. auto: snapshot where all its volumes can, else suspend. Default auto.',
    ),
  keep: keep
    .optional()
    .describe(
      'What `backup prune` keeps of the backups that ProxWarden made: a number, or a mapping as in Proxmox\u2019s prune-backups. Default: all; nothing is pruned.',
    )
    .meta({ written: [3, { last: 3, daily: 7, weekly: 4 }] }),
});

const FAILOVER_DESCRIPTION = 'When and how it may be moved.';
const failoverShape = {
  auto: z
    .boolean()
    .optional()
    .describe(
      'true: it is failed over without asking. false: what would be done is told, and a person does it. Default false.',
    ),
  identity: z
    .enum(['new-vmid', 'same-vmid'])
    .optional()
    .describe(
      'new-vmid: the copy gets a vmid of failover.vmids. same-vmid: it keeps its vmid, the original\u2019s config is moved aside (needs shell:); for containers only. Default new-vmid.',
    ),
  proof: z
    .enum(['fenced', 'stopped', 'offline-accepted'])
    .optional()
    .describe(
      'How sure it must be that the original is not running. fenced: P3, stopped: P2 or P3, offline-accepted: also P1, which risks two copies when a node is only cut off (lib/README.md). Default stopped.',
    ),
  returnRisk: z
    .enum(['refused', 'accepted'])
    .optional()
    .describe('accepted: the original may start by itself when its node returns. Default refused.'),
  autostart: z
    .enum(['pve', 'proxwarden'])
    .optional()
    .describe(
      'Who starts it after a boot of its node. proxwarden: onboot is kept 0, and without ProxWarden running nothing starts it. Default pve.',
    ),
  unseenRisk: z
    .enum(['refused', 'accepted'])
    .optional()
    .describe(
      "accepted: another cluster of its list that can't be seen is taken to hold no later copy. Default refused.",
    ),
  cooldown: f
    .duration({ minMs: 0 })
    .optional()
    .describe(
      'After a failover there is no other automatic one for so long, unless its node is proven off. Default 1h.',
    )
    .meta({ written: ['1h'] }),
  maxPerDay: f
    .count(1, 100)
    .optional()
    .describe('Automatic failovers within 24 h; before one more, somebody has to say `ack`. Default 2.'),
  ...restoreShape,
  placement: z
    .enum(['order', 'spread'])
    .optional()
    .describe(
      'Of the nodes that can take it: the first of the list, or the one with most memory free. Default order.',
    ),
  maxAttempts: f
    .count(1, 9)
    .optional()
    .describe('How many nodes are tried, one after the other, until hands are taken off. Default 2.'),
  verify: f
    .duration({ maxMs: 3_600_000 })
    .optional()
    .describe(
      'How long a copy that was started has until its checks pass; longer where its last starts took longer. Default 2m.',
    )
    .meta({ written: ['2m'] }),
  restart: f
    .count(0, 1)
    .optional()
    .describe(
      'How often a service that hangs on a living node is restarted in place before it is moved: 0 or 1. Default 1.',
    ),
};

/** The settings that `defaults` and a guest share. */
const commonShape = {
  mode: z
    .enum(['protect', 'observe', 'off'])
    .optional()
    .describe(
      'protect: it is failed over. observe: it is checked and told of, and nothing is ever done. off: it is ignored (what was failed over is still not run twice). Default protect.',
    ),
  priority: f
    .count(1, 10_000)
    .optional()
    .describe(
      'Who comes first when there is not room for all, and when ProxWarden starts several at once: 1 before 2. Default 100.',
    ),
  nodes: z
    .array(f.targetName)
    .max(50)
    .optional()
    .describe(
      'Nodes that it may go to, in order, its home last; `attic/pve9` is a node of another cluster, or a stand-alone one. Required for mode protect.',
    )
    .meta({ written: [['pve2', 'pve3']] }),
  require: z
    .enum(['all', 'any'])
    .optional()
    .describe('Whether all of its checks must pass, or any of them is enough. Default all.'),
  interval: f
    .duration({ minMs: 1000, maxMs: 86_400_000 })
    .optional()
    .describe(
      'How often check-and-failover is expected to run; a count moves at most once in half of it. Default 60s.',
    )
    .meta({ written: ['60s'] }),
  failureThreshold: f
    .count(1, 100)
    .optional()
    .describe('How many runs in a row must find it unhealthy before it counts as failed. Default 3.'),
  recoveryThreshold: f
    .count(1, 100)
    .optional()
    .describe('How many runs in a row must find it healthy before it counts as recovered. Default 2.'),
  rebootGrace: f
    .duration({ minMs: 0, maxMs: 86_400_000 })
    .optional()
    .describe(
      'How long it gets to come back before it is restarted or moved: after a boot of its node, after a person has shut that down, after a power cut, and after a person has started it. Once its starts are known, it gets the time that they take. Default 15m.',
    )
    .meta({ written: ['15m'] }),
  serviceGrace: f
    .duration({ minMs: 0, maxMs: 86_400_000 })
    .optional()
    .describe(
      'Its service must have failed for so long, beside failureThreshold, before anything is done about it on a living node: what restarts comes back by itself. Default 2m with an interval of less than a minute, else 0s.',
    )
    .meta({ written: ['2m'] }),
  nodeGrace: f
    .duration({ minMs: 0, maxMs: 86_400_000 })
    .optional()
    .describe(
      'Its node must have been silent for so long before it counts as dead: a switch that reboots, or a node that has crashed and boots again, must not cost what was written since the last backup. A fence that reads "off" ends the wait. Default 2m with an interval of less than a minute (20s for a guest with a standby), else 0s.',
    )
    .meta({ written: ['2m'] }),
  cleanup: z
    .union([z.literal('never'), f.duration({ minMs: 7 * 86_400_000 })], {
      error: f.issueMessage('is neither never nor a time', 'write cleanup: 7d, or cleanup: never'),
    })
    .optional()
    .describe(
      'When its copy has lived for so long (at least 7d), check-and-failover deletes the older copies that hold nothing of their own: stopped by a move, backed up whole, not touched since. Default never.',
    )
    .meta({ written: ['7d', 'never'] }),
  ...drillAndStandbyShape,
  backup: backup.optional().describe('Which backups are used, made and kept.'),
  hooks: hooks.optional().describe('Its own programs; a list that is given here replaces the inherited one.'),
};

const mac = f
  .text(
    /^(([0-9a-fA-F]{2}:){5}[0-9a-fA-F]{2}|[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12})$/,
    'a MAC address',
    'BC:24:11:00:00:01',
  )
  .transform((value) => value.toUpperCase());

export const defaults = f.strict({
  ...commonShape,
  failover: f.strict(failoverShape).optional().describe(FAILOVER_DESCRIPTION),
});

/** A guest entry as written. */
export const guest = f.strict({
  vmid: f.vmid
    .describe('The vmid of the original; unique in its cluster. Required.')
    .meta({ written: [101] }),
  ...commonShape,
  checks: z
    .array(check)
    .max(50)
    .optional()
    .describe(
      'What must answer, from this machine and at the guest\u2019s own address. Required for modes protect and observe.',
    ),
  needs: z
    .array(f.guestName)
    .max(20)
    .optional()
    .describe(
      'Names of guests that must answer before this one starts, such as its database. It waits for them for 30 minutes at most. While one of them is down, it is neither restarted nor moved on a living node.',
    )
    .meta({ written: [['db']] }),
  home: f.nodeName
    .optional()
    .describe('The node that `failback` moves it to. Default: that of its original.')
    .meta({ written: ['pve1'] }),
  macs: z
    .array(mac)
    .max(32)
    .optional()
    .describe(
      'MAC addresses by which its backups are known, whatever their vmid; for a VM without a virtual NIC, its smbios1 UUID. Default: as last seen in its config.',
    )
    .meta({ written: [['BC:24:11:00:00:01']] }),
  failover: f
    .strict({
      ...failoverShape,
      vmids: z
        .array(f.vmid)
        .min(1)
        .max(100)
        .optional()
        .describe(
          'vmids that its copies get, in turn. Those that are taken are passed over. After them, and without a list, come 1000000 + vmid, 2000000 + vmid … (899 in all).',
        )
        .meta({ written: [[1101, 2101]] }),
    })
    .optional()
    .describe(FAILOVER_DESCRIPTION),
});
export type GuestInput = z.output<typeof guest>;
/** Inherited settings: the guest overrides the file, which overrides the cluster. */
export type Settings = z.output<typeof defaults>;
