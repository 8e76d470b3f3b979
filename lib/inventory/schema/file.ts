/**
 * The schema of a single inventory file. It defines what may be written; load.ts merges the files, applies the defaults
 * and converts them to the types of model/inventory/inventory.ts. Editors show the descriptions.
 */
import * as z from 'zod';
import { parseEndpoint } from '../addresses.ts';
import { canary } from './checks.ts';
import { fence } from './fence.ts';
import * as f from './fields.ts';
import { bridges, shell } from './restore.ts';
import { tls } from '../tls.ts';
import { heartbeat, notify } from './notify.ts';
import { hooks, defaults, guest } from './guest.ts';

const endpoint = z
  .string()
  .meta({ pattern: '^https://[^/@?#]+/?$' })
  .transform((value, context): string => {
    const parsed = parseEndpoint(value);
    return (
      parsed ??
      f.refuse(context, 'is not an API endpoint', 'write https://host or https://host:8006, nothing after it')
    );
  });

const api = f.strict({
  endpoints: z
    .array(endpoint)
    .min(1)
    .max(32)
    .describe(
      'https URLs of the nodes\u2019 API; list all of them, so that one that is down is not missed. Required.',
    )
    .meta({ written: [['https://10.0.0.11:8006', 'https://10.0.0.12:8006']] }),
  token: f.secretRef
    .optional()
    .describe('API token (user@realm!name=uuid) as env:NAME or file:PATH, never the token itself.')
    .meta({ written: ['env:PROXWARDEN_HOME_TOKEN'] }),
  user: f
    .text(
      /^[^\s:/!]{1,60}@[A-Za-z][A-Za-z0-9._-]*$/,
      'a user with its realm, without the name of a token',
      'proxwarden@pve',
    )
    .max(64)
    .optional()
    .describe('Instead of a token: logs in as this user (user@realm), with password.')
    .meta({ written: ['proxwarden@pve'] }),
  password: f.secretRef
    .optional()
    .describe('Password of user: env:NAME or file:PATH, never the password itself.')
    .meta({ written: ['file:/etc/proxwarden/password'] }),
  tls: tls.optional().describe("How certificates are checked. Default: the system's roots."),
  timeout: f
    .duration({ maxMs: 300_000 })
    .optional()
    .describe('How long one API request may take. Default 10s.')
    .meta({ written: ['10s'] }),
});

/** A whole inventory file. */
export const InventoryFile = f.strict({
  cluster: f.clusterName
    .optional()
    .describe('The cluster (or stand-alone node) that this file is about.')
    .meta({ written: ['home'] }),
  api: api.optional().describe('How to reach it. In exactly one file per cluster.'),
  shell: shell
    .optional()
    .describe(
      'How a root shell on its nodes is reached, for what no token may do. local: the runner is one of its nodes.',
    ),
  orphans: z
    .enum(['tell', 'stop'], {
      error: (issue) =>
        issue.input === 'reboot'
          ? f.issueMessage(
              'reboot is said of a single node',
              'write it under nodes: { pve1: { orphans: reboot } }',
            )
          : undefined,
    })
    .optional()
    .describe(
      'How copies are ended that run on a node without a config there. stop: lxc-stop by a root shell (needs shell:), for containers only. Default tell.',
    ),
  lowerVotes: z
    .enum(['never', 'after-fence'])
    .optional()
    .describe(
      'For two nodes without a third vote. after-fence: once the silent one is proven off, the other goes on alone, by `pvecm expected 1` (needs shell:). Default never.',
    ),
  canaries: z
    .array(canary)
    .max(50)
    .optional()
    .describe(
      "Must answer if the runner's own network works: gateway, backup server. ping:host, tcp:host:port, http:URL, dns:server/name. And ups:name@host, a UPS that a NUT server knows: while it is on battery no failover begins.",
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
              'Ways to make the node provably off, in order: one that reads back \u201coff\u201d counts, unless another one says \u201con\u201d.',
            ),
          bridges: bridges
            .optional()
            .describe(
              'The bridge of each network on this node, where nodes name their bridges differently. Default: a copy keeps the bridges of its backup.',
            )
            .meta({ written: [{ lan: 'vmbr1' }] }),
          orphans: z
            .enum(['tell', 'stop', 'reboot'])
            .optional()
            .describe(
              'How copies are ended that run on this node without a config. reboot: by the API, if no other guest runs there. Default: as the cluster says.',
            ),
        })
        .nullable(),
    )
    .optional()
    .describe('What is to be known about nodes.'),
  defaults: defaults
    .optional()
    .describe("For all guests of the cluster; in a file without api: for that file's."),
  limits: f
    .strict({
      failoversPerRun: f
        .count(0, 100)
        .optional()
        .describe(
          'How many automatic failovers one run may begin; all from one node that is proven off count as one. Default 3.',
        ),
      failoversPerHour: f
        .count(0, 100)
        .optional()
        .describe(
          'How many automatic failovers may begin within an hour; all from one node that is proven off count as one. Default 6.',
        ),
      restoresPerNode: f
        .count(1, 100)
        .optional()
        .describe(
          'How many failovers to one node may be at their restore at the same time; as many more are made ready meanwhile. Default 1.',
        ),
      restoresPerStorage: f
        .count(1, 100)
        .optional()
        .describe(
          'How many failovers from one storage of backups may be at their restore at the same time. Default 2.',
        ),
    })
    .optional()
    .describe('How much may be done by itself, over all clusters.'),
  pair: f
    .strict({
      nodes: z
        .array(f.clusterName)
        .length(2)
        .describe('The two stand-alone nodes, each by the name under cluster: in its file. Required.')
        .meta({ written: [['pve1', 'pve2']] }),
      acceptRisk: z
        .enum(['unseen-power-on'])
        .describe(
          'Accepts that a fenced node starts its old guests if it is powered on while ProxWarden is down or cannot reach it. Required.',
        ),
      plugsRestoreLastState: z
        .boolean()
        .optional()
        .describe(
          'Confirms that both plugs restore their last state after a power cut. Needed for plugs that do not report this setting. Default false.',
        ),
    })
    .optional()
    .describe(
      'Lets two stand-alone nodes, each with a plug, fail over automatically: a silent node is powered off if the other cannot reach it either.',
    ),
  keepApart: z
    .record(f.guestName, z.array(f.guestName).min(2).max(100))
    .optional()
    .describe('Groups by name; no two guests of a group are put on the same node.')
    .meta({ written: [{ dns: ['dns1', 'dns2'] }] }),
  hooks: hooks.optional().describe('For all guests of all clusters, unless they have their own.'),
  notify: notify
    .optional()
    .describe(
      'Who is told of transitions, and of what needs a person. The lists of all files hold together.',
    ),
  heartbeat: heartbeat
    .optional()
    .describe(
      'A dead man\u2019s switch (healthchecks.io and the like): called by check-and-failover, once a minute.',
    ),
  guests: z
    .record(f.guestName, guest)
    .optional()
    .describe('Containers and virtual machines, by name; unique in the whole inventory.'),
  containers: z
    .record(f.guestName, guest)
    .optional()
    .describe('The same as guests: the name that older versions know, too.'),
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
