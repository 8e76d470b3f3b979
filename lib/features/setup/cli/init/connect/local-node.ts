/** Recognizes that `init` runs on a Proxmox VE node. */

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import type { Runtime } from '../../../../../model/runtime.ts';
import { CLUSTER_FS } from '../../../../../util/cluster-files.ts';
import { errnoOf } from '../../../../../util/errors.ts';

const NODE_DIRECTORY = `${CLUSTER_FS}/local`;

export function isNode(): boolean {
  return existsSync(NODE_DIRECTORY);
}

/** The name that this machine has if it is a node. */
export function localHostName({ runner }: Runtime): string {
  return (runner?.self?.host ?? hostname()).replace(/\..*/, '');
}

/** Undefined: this machine is no node. Proxmox VE, too, finds a node's address by resolving its name. */
export async function localNodeAddress(runtime: Runtime): Promise<string | undefined> {
  if (!isNode()) return undefined;
  return (await runtime.route?.(hostname()))?.address ?? undefined;
}

/** Whether this machine is a node, and has the certificate with that fingerprint. */
export function isLocalCertificate(sha256: string): boolean {
  return ['pveproxy-ssl.pem', 'pve-ssl.pem'].some((name) => {
    try {
      return new X509Certificate(readFileSync(join(NODE_DIRECTORY, name))).fingerprint256 === sha256;
    } catch (error) {
      // Without a readable certificate, the operator compares the fingerprint.
      if (errnoOf(error) === undefined) throw error;
      return false;
    }
  });
}
