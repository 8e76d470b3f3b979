/** Installs and removes the boot hold: through the root shell where there is one, else as a command to paste. */

import type { Invocation } from '../../../cli/command.ts';
import { printErr } from '../../../cli/terminal/print.ts';
import { installHoldCommand, removeHoldCommand } from '../../../model/cluster/hold-files.ts';
import type { Cluster } from '../../../model/inventory/inventory.ts';
import type { PveReads } from '../../../pve/api.ts';
import { PveError } from '../../../util/errors.ts';
import { listed, plainText } from '../../../util/text.ts';
import { hostIn } from '../../../util/url.ts';

export interface BootHoldResult {
  /** Nodes on which the root shell has made the change. */
  readonly done: readonly string[];
  /** Nodes on which an operator has to run `command`. `why` is null if the inventory configures no root shell. */
  readonly left: readonly { readonly node: string; readonly why: string | null }[];
  readonly command: string;
}

/** Changes every node of the cluster. A stand-alone node gets none here (install/pair-hold.ts). Throws PveError. */
export async function changeBootHold(
  kind: 'install-hold' | 'remove-hold',
  { name, shell }: Cluster,
  api: Pick<PveReads, 'endpoints' | 'endpointView'>,
  { runtime, signal }: Invocation,
): Promise<BootHoldResult> {
  const views = await Promise.all(api.endpoints.map((endpoint) => api.endpointView(endpoint, { signal })));
  const view = views.find(({ ok }) => ok);
  if (view === undefined)
    throw new PveError(`cannot list the nodes of ${name}, because none of them responds`, {
      outcome: 'not-sent',
      hint: 'run `proxwarden doctor`',
    });
  const results = await Promise.all(
    (view.standalone ? [] : view.nodes).map(async ({ name: node, ip }) => {
      if (shell === null) return { node, isDone: false, why: null };
      const host = ip ?? hostIn(view.endpoint);
      const result = await runtime.shell({ shell, node, host, order: { kind }, signal });
      const isDone = result.kind === 'ended' && result.exitCode === 0;
      const why = 'why' in result ? result.why : 'output' in result ? plainText(result.output, 300) : '';
      return { node, isDone, why };
    }),
  );
  return {
    done: results.flatMap(({ node, isDone }) => (isDone ? [node] : [])),
    left: results.flatMap(({ node, isDone, why }) => (isDone ? [] : [{ node, why }])),
    command: kind === 'install-hold' ? installHoldCommand() : removeHoldCommand(),
  };
}

/**
 * Why the holds must outlast this host's use of the cluster; null: nothing else needs them. `otherTokens`: those of
 * ProxWarden's user that remain. Throws PveError.
 */
export async function whyHoldsStay(
  api: Pick<PveReads, 'resources'>,
  otherTokens: readonly string[],
  { signal }: Invocation,
): Promise<string | null> {
  if (otherTokens.length > 0) return `another ProxWarden host may use the token ${listed(otherTokens)}`;
  const { sentinels } = await api.resources({ signal });
  return sentinels.length === 0 ? null : 'sentinels still keep the watchdogs armed';
}

/** Removes the holds, unless `whyKept`, and prints the command for those that remain. Returns the nodes that are done. */
export async function removeBootHolds(
  cluster: Cluster,
  api: Pick<PveReads, 'endpoints' | 'endpointView'>,
  invocation: Invocation,
  whyKept: string | null,
): Promise<readonly string[]> {
  const { io } = invocation;
  const change = await changeBootHold(
    'remove-hold',
    whyKept === null ? cluster : { ...cluster, shell: null },
    api,
    invocation,
  );
  if (change.left.length === 0) return change.done;
  const purpose =
    whyKept === null
      ? 'To remove the boot hold, if it is installed'
      : `The boot hold stays, because ${whyKept}. To remove it later`;
  for (const line of manualStepLines(change, purpose)) printErr(io, line);
  io.err(change.command);
  return change.done;
}

/** Explains the command that is left to an operator. The caller prints the command itself, without wrapping it. */
export function manualStepLines({ left }: BootHoldResult, purpose: string): string[] {
  return [
    ...left.flatMap(({ node, why }) => (why === null ? [] : [`The root shell on ${node} failed: ${why}`])),
    `${purpose}, run this as root on ${listed(left.map(({ node }) => node))}:`,
  ];
}
