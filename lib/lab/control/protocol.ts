/** The messages between the `lab` command and a running lab. */

import * as z from 'zod';

/** All commands to a running lab except `status` and `down`. Each takes one name. */
export const LAB_VERBS = [
  'kill',
  'revive',
  'shutdown',
  'reboot',
  'cut',
  'expect-one',
  'hang',
  'break',
  'fix',
  'fill',
  'drain',
  'unmount',
  'mount',
  'verify',
  'spoil',
  'start-by-hand',
  'stop-by-hand',
  // Earlier names of `fix`.
  'mend',
  'mend-network',
] as const;
export type LabVerb = (typeof LAB_VERBS)[number];

const OnOff = z.enum(['on', 'off']);
const list = <T extends z.ZodType>(entry: T): z.ZodReadonly<z.ZodArray<T>> => z.array(entry).readonly();

/** The response to `status`: the LabStatus, and details of the lab's process. Times are epoch ms. */
export const LabReport = z.object({
  /** The state of the QDevice; null: the cluster has none. */
  qdevice: z.enum(['votes', 'away']).nullable(),
  nodes: list(
    z.object({
      name: z.string(),
      power: OnOff,
      network: z.enum(['up', 'cut']),
      api: z.boolean(),
      hung: z.boolean(),
      quorate: z.boolean(),
    }),
  ),
  containers: list(
    z.object({
      vmid: z.number().int(),
      type: z.enum(['lxc', 'qemu']),
      node: z.string(),
      hostname: z.string(),
      state: z.enum(['running', 'stopped', 'off-with-node']),
      onboot: z.boolean(),
      tags: list(z.string()),
    }),
  ),
  backups: list(
    z.object({
      volid: z.string(),
      vmid: z.number().int(),
      at: z.number(),
      size: z.number(),
      protected: z.boolean(),
      verification: z.enum(['ok', 'failed']).nullable(),
    }),
  ),
  violations: list(z.object({ at: z.number(), rule: z.literal('never-two'), text: z.string() })),
  pid: z.number().int(),
  startedAt: z.number(),
  speed: z.number(),
  ports: z.record(z.string(), z.number().int()).readonly(),
  /** When each node was last powered on; 0: before the lab started, or it is off. */
  bootedAt: z.record(z.string(), z.number()).readonly().optional(),
  /** Smart plugs by node. */
  plugs: z.record(z.string(), OnOff).readonly(),
  /** The latest events, oldest first. */
  events: list(z.object({ at: z.number(), text: z.string() })),
  /** Errors in the lab itself, for example a port that another program is using. */
  problems: list(z.string()),
});
export type LabReport = z.infer<typeof LabReport>;

/** The response to every other command. */
export const LabDone = z.object({ message: z.string() });

/** The response to a command that failed. */
export const LabRefusal = z.object({ error: z.string(), hint: z.string().optional() });

/** A request from the lab's `ssh`: the command to run in a node's shell. */
export const LabSsh = z.object({ command: z.string() });
