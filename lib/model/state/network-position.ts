/** This machine's place in the network, and the names that lead out of it, as remembered between runs. */
import * as z from 'zod';

export const NetworkPosition = z.object({
  at: z.number(),
  /** MAC addresses of the machine that has looked. */
  macs: z.array(z.string()),
  /** The machine is none of the cluster's nodes and no guest of it, and the cluster has at least three votes. */
  vouches: z.boolean(),
});
export type NetworkPosition = z.infer<typeof NetworkPosition>;

/** Both are parts of the state. */
export interface NetworkContext {
  /** By cluster. */
  readonly outside?: Readonly<Record<string, NetworkPosition>> | undefined;
  /** Canaries whose names led to an address in the internet when they were last looked up. */
  readonly namesOutside?: readonly string[] | undefined;
}
