/** Reads the cluster's members, as pmxcfs on this node sees them. */

import * as z from 'zod';
import { FailedError, ReadOnlyStateError } from '../../util/errors.ts';
import { readText } from '../durable.ts';
import { CLUSTER_FS } from './pmxcfs.ts';

const FILE = `${CLUSTER_FS}/.members`;

/** A stand-alone node reports only its name. */
const Members = z.object({
  nodename: z.string(),
  cluster: z.object({ name: z.string().optional(), quorate: z.number() }).optional(),
  nodelist: z.record(z.string(), z.object({ online: z.number(), ip: z.string().optional() })).optional(),
});

export function readMembers(): z.infer<typeof Members> {
  try {
    return Members.parse(JSON.parse(readText(FILE) ?? ''));
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof z.ZodError)) throw error;
    throw new FailedError(`cannot parse ${FILE}; run \`systemctl status pve-cluster\` on this node`, {
      cause: error,
    });
  }
}

/** Throws ReadOnlyStateError when this node has no quorum, since then nothing can be journalled here. */
export function assertQuorum(): void {
  if (readMembers().cluster?.quorate === 0)
    throw new ReadOnlyStateError(
      'this node has no quorum, so its cluster file system is read-only and ProxWarden takes no action here',
      { hint: 'ProxWarden continues on the nodes that have quorum; check the network of this node' },
    );
}

/** Whether the host is a node that a quorate cluster reports as offline. */
export function isOffline(host: string): boolean {
  const { cluster, nodelist = {} } = readMembers();
  // A host name may include a domain; a node name never does.
  const name = host.split('.')[0] ?? '';
  return cluster?.quorate === 1 && Object.hasOwn(nodelist, name) && nodelist[name]?.online === 0;
}
