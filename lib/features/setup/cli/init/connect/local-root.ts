/** Logs in as root on a node of a cluster, without a password. Root can sign a ticket there, as `pvesh` does. */

import type { Invocation } from '../../../../../cli/command.ts';
import type { Cluster, Tls } from '../../../../../model/inventory/inventory.ts';
import { registerSecret } from '../../../../../util/redact.ts';
import { plainText } from '../../../../../util/text.ts';
import { apiUrlAt } from '../../../../../util/url.ts';
import { localCluster } from '../../../install/nodes/local-cluster.ts';
import { ownCluster } from '../../../install/nodes/own-cluster.ts';
import type { InitContext } from '../types.ts';
import { isLocalCertificate, isNode } from './local-node.ts';

const SIGN_TICKET = String.raw`
use PVE::AccessControl; use PVE::Cluster;
PVE::Cluster::cfs_update();
print PVE::AccessControl::assemble_ticket('root@pam');
`;

export interface LocalRoot {
  /** This node's own API. */
  readonly endpoint: string;
  readonly tls: Tls;
  /** Works as root's password for two hours. */
  readonly ticket: string;
}

/** Whether this process is root on a node of that cluster. */
export function isRootIn(cluster: Cluster): boolean {
  const local = process.getuid?.() === 0 ? localCluster() : null;
  return local !== null && ownCluster({ clusters: { [cluster.name]: cluster } }, local) !== undefined;
}

/** Null: the operator has to enter the password. Throws FailedError if the node's API does not respond. */
export async function localRoot({
  invocation,
  log,
}: Pick<InitContext, 'invocation' | 'log'>): Promise<LocalRoot | null> {
  const { runtime, signal } = invocation;
  const local = process.getuid?.() === 0 && isNode() ? localCluster() : null;
  const ip = local?.members.find(({ name }) => name === local.self)?.ip;
  if (ip == null) return null;
  const endpoint = apiUrlAt(ip);
  const { sha256 } = await runtime.certificate(endpoint, { signal });
  if (!isLocalCertificate(sha256)) return null;
  const { stdout: ticket, stderr, failure } = await signTicket(invocation);
  if (ticket.startsWith('PVE:')) {
    registerSecret(ticket);
    return { endpoint, tls: { kind: 'fingerprint', sha256: [sha256] }, ticket };
  }
  log(`Cannot log in without a password: ${plainText(failure ?? stderr, 200)}`);
  return null;
}

function signTicket({ runtime, signal }: Invocation): ReturnType<Invocation['runtime']['exec']> {
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C.UTF-8' };
  const args = ['-e', SIGN_TICKET];
  return runtime.exec({ file: '/usr/bin/perl', args, env, stdin: '', timeoutMs: 60_000, signal });
}
