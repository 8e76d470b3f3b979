/** Whether a cluster keeps quorum when it loses one node. Pure. */
import type { NodeView } from '../../model/cluster/observation.ts';

export interface VoteFacts {
  /** Votes by node, in corosync's configuration; null: not read. */
  readonly votes: Readonly<Record<string, number>> | null;
  /** `null`: there is none; `unread`: nobody could be asked, and it counts as absent. */
  readonly qdevice: { readonly state: string; readonly host: string } | null | 'unread';
  /** Nodes that don't hear the QDevice, since their corosync-qdevice has ended. */
  readonly deaf?: readonly string[] | undefined;
}

/** Whether the nodes that are online now would have more than half of the votes without this one. */
export function quorateWithout(
  nodes: readonly Pick<NodeView, 'name' | 'online'>[],
  gone: string,
  facts: VoteFacts | undefined,
): boolean {
  const votesOf = (name: string): number => facts?.votes?.[name] ?? 1;
  const device = facts?.qdevice ?? null;
  const has = device !== null && device !== 'unread';
  const expected = nodes.reduce((sum, n) => sum + votesOf(n.name), has ? 1 : 0);
  const left = nodes.filter((n) => n.online && n.name !== gone);
  const isHeard = left.some(({ name }) => facts?.deaf?.includes(name) !== true);
  const given = has && isHeard && deviceVotes(device.state) ? 1 : 0;
  return left.reduce((sum, n) => sum + votesOf(n.name), given) * 2 > expected;
}

/** `Connected` means that it votes; any other text says why not. */
export function deviceVotes(state: string): boolean {
  return /^connected$/i.test(state);
}
