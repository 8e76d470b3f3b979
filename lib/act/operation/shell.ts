/** Sends commands to root shells on the nodes: chooses the node, finds its address, and interprets failures. */

import type { ShellConfig, Target } from '../../model/inventory/inventory.ts';
import type { Operation } from '../../model/operation.ts';
import type { Runtime, ShellCommand } from '../../model/runtime.ts';
import type { PveApi } from '../../pve/api.ts';
import { readQuorum } from '../../pve/quorate.ts';
import { FailedError, messageOf, PveError, rethrowUnlessRequestFailed } from '../../util/errors.ts';
import { plainText } from '../../util/text.ts';
import { hostIn } from '../../util/url.ts';
import type { ActContext } from './context.ts';

/** The root shell settings for a cluster's nodes. Throws FailedError if there are none. `setting` requires the shell. */
export function shellOf({ inventory }: ActContext, cluster: string, setting?: string): ShellConfig {
  const shell = inventory.clusters[cluster]?.shell ?? null;
  if (shell === null)
    throw new FailedError(`no root shell is configured for cluster ${cluster}`, {
      hint: `add shell: { ssh: { … } } next to api in the inventory${setting === undefined ? '' : `, or remove ${setting}`}`,
    });
  return shell;
}

interface ShellCall {
  readonly shell: ShellConfig;
  /** The nodes to try, in order. The next node gets the command only if the previous one certainly did nothing. */
  readonly nodes: readonly string[];
  /** A description of the command: `move of the configuration of CT 101`. */
  readonly what: string;
  readonly order: ShellCommand;
}

/**
 * Runs a short command and returns its output. Throws PveError: `not-sent` if it certainly did not run, `refused` if it
 * ran and failed, `unknown` if it may have run.
 */
export async function runShellCommand(
  { runtime, signal }: ActContext,
  api: PveApi,
  { shell, nodes, what, order }: ShellCall,
): Promise<string> {
  const reasons: string[] = [];
  let hint: string | undefined;
  for (const node of nodes) {
    let host: string;
    try {
      host = await resolveNodeAddress(api, node, { runtime, signal });
    } catch (error) {
      rethrowUnlessRequestFailed(error, signal);
      reasons.push(messageOf(error));
      continue;
    }
    const result = await runtime.shell({ shell, node, host, order, signal });
    if (result.kind === 'ended' && result.exitCode === 0) return result.output;
    if (result.kind === 'not-sent') {
      reasons.push(`${node}: ${result.why}`);
      hint ??= result.hint;
      continue;
    }
    if (result.kind === 'ended')
      throw new PveError(`${what}: ${plainText(result.output, 300) || `exit ${result.exitCode}`}`, {
        outcome: 'refused',
      });
    throw new PveError(
      `${what}: ${result.kind === 'unknown' ? result.why : 'the command is still running'}`,
      {
        outcome: 'unknown',
      },
    );
  }
  throw new PveError(`${what}: ${reasons.join('; ') || 'no node is available'}`, {
    outcome: 'not-sent',
    hint,
  });
}

/** A node's address in the cluster; for a stand-alone node, that of its endpoint. Throws PveError. */
export async function resolveNodeAddress(
  api: PveApi,
  node: string,
  {
    runtime,
    signal,
  }: { readonly runtime: Pick<Runtime, 'clock'>; readonly signal?: AbortSignal | undefined },
): Promise<string> {
  // Any quorate endpoint usually lists every node, so do not wait for the unresponsive ones. A slow read is repeated.
  for (const read of [
    () => readQuorum(api, runtime.clock, signal),
    () => Promise.all(api.endpoints.map((endpoint) => api.endpointView(endpoint, { signal }))),
  ])
    for (const view of await read()) {
      const ip = view.nodes.find(({ name }) => name === node)?.ip ?? null;
      if (ip !== null) return ip;
      if (view.node === node) return hostIn(view.endpoint);
    }
  throw new PveError(`the address of ${node} is unknown`, { outcome: 'not-sent' });
}

/**
 * The nodes that can run a command, which is any quorate node. The ProxWarden host comes first if it is a node, and the
 * original's node comes last.
 */
export async function shellNodes(
  { op, inventory, runtime, signal }: ActContext & { readonly op?: Operation },
  api: PveApi,
  { cluster, node }: Target,
): Promise<string[]> {
  const online = (await readQuorum(api, runtime.clock, signal)).find(({ quorate }) => quorate)?.online ?? [];
  const local = inventory.clusters[cluster]?.shell?.kind === 'local';
  const self = op?.lease.host.split('.')[0];
  const rank = (name: string): number => (name === node ? 2 : local && name === self ? 0 : 1);
  return [...online].toSorted((x, y) => rank(x) - rank(y));
}
