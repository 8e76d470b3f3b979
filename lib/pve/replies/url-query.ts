/**
 * Interprets the errors of `query-url-metadata`, which is how a node reports on a connection (docs/dev/proxmox.md,
 * “Stand-alone nodes”).
 */

import type { WitnessReport } from '../../model/cluster/pair.ts';

const NO_CONNECTION =
  /'500 Can't connect to (\S+) \((?:No route to host|Connection timed out|(?:connect: )?timeout)\)'/;

/** `raw`: the node's error message. A failed connection counts only if it was to the host of `url`, not to a proxy. */
export function urlQueryResult(raw: string, url: string): WitnessReport['result'] {
  if (/'501 method 'HEAD' not available'/.test(raw)) return 'online';
  const { hostname, port } = new URL(url);
  return NO_CONNECTION.exec(raw)?.[1] === `${hostname}:${port || '443'}` ? 'unreachable' : 'unclear';
}
