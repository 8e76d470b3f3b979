/** The state of Proxmox VE's HA manager in an observation. */

import * as z from 'zod';
import type { Immutable } from '../../util/immutable.ts';

export const HaEntry = z.object({
  sid: z.string(),
  state: z.string(),
  group: z.string().nullable(),
  /** For an autostart block, names the operation that set it. */
  comment: z.string(),
});
export type HaEntry = Immutable<z.infer<typeof HaEntry>>;

export const HaGroup = z.object({ group: z.string(), nodes: z.array(z.string()), restricted: z.boolean() });
export type HaGroup = Immutable<z.infer<typeof HaGroup>>;

/** A rule of Proxmox VE 9.x, where rules have replaced groups. */
export const HaRule = z.object({
  rule: z.string(),
  type: z.string(),
  /** Of a node-affinity rule. */
  nodes: z.array(z.string()),
  resources: z.array(z.string()),
  strict: z.boolean(),
  disabled: z.boolean(),
});
export type HaRule = Immutable<z.infer<typeof HaRule>>;

/** The last status that the node's LRM wrote. It remains unchanged when the node stops responding. */
export const LrmStatus = z.object({
  node: z.string(),
  /** `active`, `wait_for_agent_lock` … */
  state: z.string(),
  /** `active`, or the way in which the node is going down: `shutdown`, `restart`, `maintenance`. */
  mode: z.string(),
  /** When the LRM wrote this, in seconds by the node's clock. */
  timestamp: z.number(),
});
export type LrmStatus = Immutable<z.infer<typeof LrmStatus>>;

export const HaManagerStatus = z.object({
  /** When the manager wrote this, epoch ms by its own clock; null: never. */
  masterAt: z.number().nullable(),
  words: z.array(LrmStatus),
  /** The manager's resources, in its own states: `started`, `freeze`, `migrate` … */
  services: z
    .array(
      z.object({
        sid: z.string(),
        node: z.string(),
        state: z.string(),
        /** The node itself has reported the resource as running, since its last change of state. */
        isRunning: z.boolean().optional(),
      }),
    )
    .default([]),
  /** `disarming` or `disarmed`; absent: HA is armed. */
  disarm: z.string().optional(),
});
export type HaManagerStatus = Immutable<z.infer<typeof HaManagerStatus>>;
