/** The settings that tie a guest to root or to its node, and what a node has at the paths that they name. */

import * as z from 'zod';
import type { Immutable } from '../../util/immutable.ts';

const oneLine = z.string().regex(/^[^\n]*$/);

export const HostSetting = z.object({
  /**
   * `mount`: a directory or disk of the node. `device`: other hardware. `file`: a script or snippet. `image`: a CD-ROM's
   * content. `cores`: a VM's vCPUs. `raw`: a raw line that works on any node. `privileged`: the container is.
   */
  kind: z.enum(['mount', 'device', 'file', 'image', 'cores', 'raw', 'privileged']),
  /** Its name in messages and in `failover.runWithout`: the key, or the path that a raw line names. */
  name: z.string(),
  /** Its config lines. Empty for `raw` and `privileged`, which are never changed and may contain secrets. */
  lines: z.array(z.object({ key: oneLine, value: oneLine })).readonly(),
  /** The paths or volume IDs that it needs. Empty for a USB or PCI device, which only its own node has. */
  paths: z.array(z.string()).readonly(),
  /** The guest starts even if the path is missing. */
  isOptional: z.literal(true).optional(),
  /** Set once a copy lacks it: the `cluster/node` on which the guest last had it. */
  leftOn: z.string().optional(),
  /** For `cores`: the number that the copy has instead. */
  lowered: z.number().optional(),
});
export type HostSetting = Immutable<z.infer<typeof HostSetting>>;

export const HostPath = z.object({
  /** `empty`: a directory without entries. `unresponsive`: the lookup timed out, as on a hung share. */
  state: z.enum(['present', 'empty', 'missing', 'unresponsive']),
  /** Its place on a network share, with the subdirectory: `10.0.0.9:/export/media/films`. Absent: it is on none. */
  share: z.string().optional(),
});
export type HostPath = Immutable<z.infer<typeof HostPath>>;

/** By path or volume ID. */
export type HostPaths = Readonly<Record<string, HostPath>>;
