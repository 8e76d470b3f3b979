/** This host's position in the network, and the names that resolve outside it, stored between runs. */

import * as z from 'zod';

export const NetworkPosition = z.object({
  at: z.number(),
  /** MAC addresses of the host that recorded this. */
  macs: z.array(z.string()),
  /** The host is neither a node nor a guest of the cluster, and the cluster has at least three votes. */
  vouches: z.boolean(),
});
export type NetworkPosition = z.infer<typeof NetworkPosition>;

/** Both are parts of the state. */
export interface NetworkContext {
  /** By cluster. */
  readonly outside?: Readonly<Record<string, NetworkPosition>> | undefined;
  /** Canaries whose names last resolved to an internet address. */
  readonly namesOutside?: readonly string[] | undefined;
}
