/** Uses a root shell on a node to read facts that the API does not provide. Read-only. */

import * as z from 'zod';
import type { HostPaths } from '../../model/cluster/host-settings.ts';
import { AutostartGuest } from '../../model/cluster/two-node.ts';
import type { ShellCommand } from '../../model/runtime.ts';
import { parseHostPaths } from '../../shell/host-paths.ts';
import { foreignText, hasUnprintable } from '../../util/text.ts';
import type { ViewDeps } from '../cluster/view.ts';

const PATH_MAX = 4096;

export type ShellReadDeps = Pick<ViewDeps, 'runtime' | 'signal'> & {
  readonly cluster: Pick<ViewDeps['cluster'], 'shell'>;
};

export interface NodeAddress {
  readonly node: string;
  readonly host: string;
}

/**
 * Lists the guests that start with the node, according to its own configs; null: the command failed, or a line of its
 * output can't be parsed.
 */
export async function readAutostartGuests(
  deps: ShellReadDeps,
  at: NodeAddress,
): Promise<AutostartGuest[] | null> {
  const reply = await shellOutput(deps, at, { kind: 'list-onboot' });
  if (reply === null) return null;
  const lines = reply.split('\n').filter((line) => line.trim() !== '');
  const guests = lines.map((line) => {
    const [, kindLabel, vmid, name = ''] = /^(CT|VM) (\d+) \((.*)\)$/.exec(line.trim()) ?? [];
    return { type: kindLabel === 'VM' ? 'qemu' : 'lxc', vmid: Number(vmid), name: foreignText(name, 80) };
  });
  return z.array(AutostartGuest).safeParse(guests).data ?? null;
}

/** What the node has at these paths or volume IDs; null: there is no shell, or the command failed. */
export async function readHostPaths(
  deps: ShellReadDeps,
  at: NodeAddress,
  wanted: readonly string[],
): Promise<HostPaths | null> {
  // They come from backups, and one that is no valid argument must not fail the lookup for other guests.
  const paths = [...new Set(wanted)].filter((path) => path.length < PATH_MAX && !hasUnprintable(path));
  const reply = await shellOutput(deps, at, { kind: 'read-paths', paths });
  return reply === null ? null : parseHostPaths(paths, reply);
}

/** The output of a command in the node's root shell; null: there is no shell, or the command failed. */
export async function shellOutput(
  { cluster: { shell }, runtime, signal }: ShellReadDeps,
  { node, host }: NodeAddress,
  order: ShellCommand,
): Promise<string | null> {
  if (shell === null) return null;
  const reply = await runtime.shell({ shell, node, host, order, signal });
  return reply.kind === 'ended' && reply.exitCode === 0 ? reply.output : null;
}
