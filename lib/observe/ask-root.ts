/** Asks a root shell on a node for facts that the API does not give. Reads only. */
import * as z from 'zod';
import { Autostart } from '../model/left-alone.ts';
import type { ShellOrder } from '../model/runtime.ts';
import { plainText } from '../text.ts';
import type { ViewDeps } from './view.ts';

export type Asking = Pick<ViewDeps, 'cluster' | 'runtime' | 'signal'>;

export interface Reached {
  readonly node: string;
  readonly host: string;
}

/** Lists the guests that start with the node, by its own configs; null: it can't be asked, or a line of its reply can't be read. */
export async function startsOn(deps: Asking, at: Reached): Promise<Autostart[] | null> {
  const said = await saidBy(deps, at, { kind: 'list-onboot' });
  if (said === null) return null;
  const lines = said.split('\n').filter((line) => line.trim() !== '');
  const guests = lines.map((line) => {
    const [, word, vmid, name = ''] = /^(CT|VM) (\d+) \((.*)\)$/.exec(line.trim()) ?? [];
    return { type: word === 'VM' ? 'qemu' : 'lxc', vmid: Number(vmid), name: plainText(name, 80) };
  });
  return z.array(Autostart).safeParse(guests).data ?? null;
}

/** The output of an order to the node's root shell; null: there is no shell, or no answer. */
export async function saidBy(
  { cluster: { shell }, runtime, signal }: Asking,
  { node, host }: Reached,
  order: ShellOrder,
): Promise<string | null> {
  if (shell === null) return null;
  const said = await runtime.shell({ shell, node, host, order, signal });
  return said.kind === 'ended' && said.exitCode === 0 ? said.output : null;
}
