/** Whether a cluster keeps quorum when it loses one node. Pure. */

import type { NodeView } from '../../model/cluster/observation.ts';

export interface VoteFacts {
  /** Votes by node, in corosync's configuration; null: not read. */
  readonly votes: Readonly<Record<string, number>> | null;
  /** `null`: there is none; `unread`: no node could be queried, so it counts as absent. */
  readonly qdevice: { readonly state: string; readonly host: string } | null | 'unread';
  /** Nodes that get no QDevice vote, since their corosync-qdevice service has stopped. */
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

/** `Connected` means that the QDevice votes; any other state describes why it does not. */
export function deviceVotes(state: string): boolean {
  return /^connected$/i.test(state);
}

/** ProxWarden lowers the expected votes only then. A node with more votes has quorum alone without any confirmation. */
export function hasOneVoteEach(votes: VoteFacts['votes'] | undefined): boolean {
  return Object.values(votes ?? {}).every((count) => count === 1);
}
