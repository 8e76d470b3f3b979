/**
 * The schema of a single inventory file. It defines what may be written; load.ts merges the files, applies the defaults
 * and converts them to the types of model/inventory/inventory.ts. Editors show the descriptions.
 */

import * as z from 'zod';
import { parseEndpoint } from '../addresses.ts';
import { canary } from './checks.ts';
import { fence } from './fence.ts';
import * as f from './fields.ts';
import { hooks, defaults, guest } from './guest.ts';
import { heartbeat, notify } from './notify.ts';
import { bridges, shell } from './restore.ts';
import { tls } from './tls.ts';

const endpoint = z
  .string()
  .meta({ pattern: '^https://[^/@?#]+/?$' })
  .transform((value, context): string => {
    const parsed = parseEndpoint(value);
    return (
      parsed ??
      f.refuse(context, 'is not an API endpoint', 'write https://host or https://host:8006, without a path')
    );
  });

const api = f.strict({
  endpoints: z
    .array(endpoint)
    .min(1)
    .max(32)
    .describe(
      'API URLs of the nodes. List all nodes, so that the API stays reachable when one fails. Required.',
    )
    .meta({ written: [['https://10.0.0.11:8006', 'https://10.0.0.12:8006']] }),
  token: f.secretRef
    .optional()
    .describe('Reference to the API token (user@realm!name=uuid).')
    .meta({ written: ['env:PROXWARDEN_HOME_TOKEN'] }),
  user: f
    .text(/^[^\s:/!]{1,60}@[A-Za-z][A-Za-z0-9._-]*$/, 'user@realm, without a token name', 'proxwarden@pve')
    .max(64)
    .optional()
    .describe('User to log in as with a password, instead of a token.')
    .meta({ written: ['proxwarden@pve'] }),
  password: f.secretRef
    .optional()
    .describe('Reference to the user’s password.')
    .meta({ written: ['file:/etc/proxwarden/password'] }),
  tls: tls.optional().describe('Certificate verification. Default: the system’s CAs.'),
  timeout: f
    .duration({ maxMs: 300_000 })
    .optional()
    .describe('Timeout per API request. Default 10s.')
    .meta({ written: ['10s'] }),
});

/** A whole inventory file. */
export const InventoryFile = f.strict({
  cluster: f.clusterName
    .optional()
    .describe('Name of the cluster or stand-alone node that this file describes.')
    .meta({ written: ['home'] }),
  api: api.optional().describe('Access to the Proxmox VE API. Set it in exactly one file per cluster.'),
  shell: shell
    .optional()
    .describe(
      'A root shell on the nodes, for operations that an API token cannot perform. Write `local` if ProxWarden runs on a node.',
    ),
  orphans: z
    .enum(['tell', 'stop'], {
      error: (issue) =>
        issue.input === 'reboot'
          ? f.issueMessage(
              'reboot can only be set per node',
              'write it under nodes: { pve1: { orphans: reboot } }',
            )
          : undefined,
    })
    .optional()
    .describe(
      'What to do about a copy that runs on a node without its config. tell: notify. stop: run lxc-stop (containers only, needs `shell`). Default tell.',
    ),
  lowerVotes: z
    .enum(['never', 'after-fence'])
    .optional()
    .describe(
      'For two nodes without a QDevice. after-fence: run `pvecm expected 1` on the surviving node once the other is fenced (needs `shell`). never: do not run it. Default: only after your confirmation on that node.',
    ),
  canaries: z
    .array(canary)
    .max(50)
    .optional()
    .describe(
      'Checks of the ProxWarden host’s own network, such as the gateway or the backup server. `ups:name@host` adds a NUT UPS; no failover starts while it is on battery.',
    )
    .meta({ written: [['ping:10.0.0.1', 'tcp:10.0.0.20:8007']] }),
  nodes: z
    .record(
      f.nodeName,
      f
        .strict({
          fence: z
            .array(fence)
            .max(10)
            .optional()
            .describe(
              'Fence methods, in order. The node is fenced if one reports off and none reports on. Default: manual.',
            ),
          bridges: bridges
            .optional()
            .describe(
              'The bridge of each network on this node, if bridge names differ between nodes. Default: the bridges in the backup.',
            )
            .meta({ written: [{ lan: 'vmbr1' }] }),
          orphans: z
            .enum(['tell', 'stop', 'reboot'])
            .optional()
            .describe(
              'Overrides the cluster’s `orphans` for this node. reboot: reboot the node if no other guest runs on it. Default: the cluster’s setting.',
            ),
        })
        .nullable(),
    )
    .optional()
    .describe('Per-node settings.'),
  defaults: defaults
    .optional()
    .describe(
      'Settings that all guests of the cluster inherit. In a file without `api`, they apply only to that file’s guests.',
    ),
  limits: f
    .strict({
      failoversPerRun: f
        .count(0, 100)
        .optional()
        .describe(
          'Maximum automatic failovers per run. All failovers from one fenced or sick node count as one. Default 3.',
        ),
      failoversPerHour: f
        .count(0, 100)
        .optional()
        .describe(
          'Maximum automatic failovers per hour. All failovers from one fenced or sick node count as one. Default 6.',
        ),
      restoresPerNode: f
        .count(1, 100)
        .optional()
        .describe(
          'Maximum concurrent restores to one node. The same number of failovers is prepared meanwhile. Default 1.',
        ),
      restoresPerStorage: f
        .count(1, 100)
        .optional()
        .describe('Maximum concurrent restores from one backup storage. Default 2.'),
    })
    .optional()
    .describe('Limits on failovers, across all clusters.'),
  pair: f
    .strict({
      nodes: z
        .array(f.clusterName)
        .length(2)
        .describe('The `cluster` names of the two stand-alone nodes. Required.')
        .meta({ written: [['pve1', 'pve2']] }),
      mutual: z
        .boolean()
        .optional()
        .describe(
          'ProxWarden runs on both nodes, and each protects the other. A node failure needs one confirmation, and plugs are optional. Default false.',
        ),
      acceptRisk: z
        .enum(['unseen-power-on'])
        .optional()
        .describe(
          'Accepts that a fenced node starts its old guests if it is powered on while ProxWarden is down or cannot reach it. Required without `mutual`.',
        ),
      plugsRestoreLastState: z
        .boolean()
        .optional()
        .describe(
          'Confirms that both plugs restore their last state after a power failure. Needed for plugs that do not report this setting. Default false.',
        ),
    })
    .optional()
    .describe(
      'Two stand-alone nodes that take each other’s guests. Without `mutual`, ProxWarden runs on a third machine, and fences an unresponsive node with its plug if the other node cannot reach it either.',
    ),
  keepApart: z
    .record(f.guestName, z.array(f.guestName).min(2).max(100))
    .optional()
    .describe('Named groups of guests that must not be placed on the same node.')
    .meta({ written: [{ dns: ['dns1', 'dns2'] }] }),
  hooks: hooks.optional().describe('Hooks for all guests that do not set their own.'),
  notify: notify.optional().describe('Notification settings. The targets of all files are combined.'),
  heartbeat: heartbeat
    .optional()
    .describe('An external monitor, such as healthchecks.io, that check-and-failover calls once a minute.'),
  guests: z
    .record(f.guestName, guest)
    .optional()
    .describe('Containers and VMs by name. Names must be unique in the inventory.'),
  containers: z.record(f.guestName, guest).optional().describe('Alias of `guests`.'),
});
export type InventoryFileInput = z.output<typeof InventoryFile>;

/**
 * The JSON Schema of one file, for editors (`validate --schema`, inventory/schema.json). Examples are in the metadata
 * as `written`: zod leaves `examples` out if a value is transformed, since they would describe the result.
 */
export function inventoryJsonSchema(): object {
  const { properties = {}, ...file } = z.toJSONSchema(InventoryFile, {
    io: 'input',
    target: 'draft-7',
    override({ jsonSchema }) {
      const { written } = jsonSchema;
      if (!Array.isArray(written)) return;
      jsonSchema.examples = written;
      delete jsonSchema['written'];
    },
  });
  const containers = Object.assign({}, properties['containers'], {
    additionalProperties: { $ref: '#/properties/guests/additionalProperties' },
  });
  return { title: 'ProxWarden inventory file', ...file, properties: { ...properties, containers } };
}
