/** Answers for `status` whether each guest is protected, and what a failure of its node would lose. Pure. */

import { predictionFor, type Unchecked } from '../../decide/nodes/current-prediction.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import { INTERNAL } from '../../model/internal.ts';
import type { Prediction } from '../../model/state/prediction.ts';
import type { State } from '../../model/state/state.ts';
import type { NodeFailureOutcome, NodeRow } from './node-table.ts';
import type { StatusRow } from './status-table.ts';

/** `protected`, or the first of the reasons against it. `unchecked`: it is up, and has no current prediction. */
export const PROTECTIONS = [
  'down',
  'action-required',
  'unknown',
  'stopped',
  'maintenance',
  'monitored',
  'unwatched',
  'no-failover',
  'no-backup',
  'unchecked',
  'protected',
] as const;
export type Protection = (typeof PROTECTIONS)[number];

export interface GuestStatus extends StatusRow {
  readonly protection: Protection;
  /** Null: it is not down, or no counted poll has seen that. */
  readonly downSince: number | null;
  /** Null: there is no current prediction. */
  readonly ifNodeDies: NodeFailureOutcome | null;
  /** The most data that a failure of its node would lose now; null: not known, or it would not recover. */
  readonly lossMs: number | null;
  readonly [INTERNAL]?: {
    readonly unchecked?: Unchecked;
    /** `lossMs` relies on backups that were due after the prediction. */
    readonly assumesBackups?: boolean;
  };
}

interface Known {
  readonly state: State;
  readonly nodes: readonly NodeRow[];
  readonly prediction: Prediction | Unchecked;
  /** The guests with a required action. */
  readonly needy: ReadonlySet<string | null>;
  /** The guests that an invalid inventory leaves only monitored. */
  readonly held: ReadonlySet<string>;
  /** Scheduled runs take place, succeed, and are not paused. */
  readonly isWatched: boolean;
  readonly now: number;
}

export function withProtection(row: StatusRow, known: Known): GuestStatus {
  const { state, nodes, prediction, now } = known;
  const { current, firstFailureAt = null, downSince = null } = state.containers[row.container] ?? {};
  const node = nodes.find((each) => current != null && nodeKey(each) === nodeKey(current));
  const predicted = node?.containers.find(({ container }) => container === row.container)?.ifNodeDies ?? null;
  const ifNodeDies = known.held.has(row.container) ? 'nothing' : predicted;
  const own = predictionFor(row.container, prediction, state);
  const recovers = ifNodeDies === 'automatic' || ifNodeDies === 'by-hand';
  const loss = recovers && !('kind' in own) ? own.losses?.[row.container] : undefined;
  const ageMs = loss === undefined ? null : Math.max(now - loss.backupAt, 0);
  const lossMs = ageMs === null ? null : Math.min(ageMs, loss?.worstMs ?? Infinity);
  const protection = protectionOf(row, node, { ifNodeDies, lacksBackup: loss?.needsConsent === true }, known);
  return {
    ...row,
    protection,
    downSince: protection === 'down' ? (firstFailureAt ?? downSince) : null,
    ifNodeDies,
    lossMs,
    [INTERNAL]: { ...('kind' in own ? { unchecked: own } : {}), assumesBackups: lossMs !== ageMs },
  };
}

function protectionOf(
  { container, verdict, mode, maintenance, error }: StatusRow,
  node: NodeRow | undefined,
  { ifNodeDies, lacksBackup }: Pick<GuestStatus, 'ifNodeDies'> & { readonly lacksBackup: boolean },
  { state, nodes, needy, held, isWatched }: Known,
): Protection {
  // Without quorum, the polls draw no conclusion. Another node's response shows that this host's network works.
  const isOnLostNode =
    verdict === 'inconclusive' &&
    state.containers[container]?.firstFailureAt != null &&
    node !== undefined &&
    node.state !== 'online' &&
    nodes.some((other) => other.state === 'online');
  if (verdict === 'unhealthy' || isOnLostNode) return 'down';
  if (error !== null || needy.has(container)) return 'action-required';
  if (verdict === 'stopped-by-hand') return 'stopped';
  if (verdict !== 'healthy') return 'unknown';
  if (maintenance !== null) return 'maintenance';
  if (mode !== 'protect' || held.has(container)) return 'monitored';
  if (!isWatched) return 'unwatched';
  const isCutOff = node !== undefined && (node.state !== 'online' || node.lacksQuorum === true);
  if (isCutOff || ifNodeDies === 'blocked' || ifNodeDies === 'nothing') return 'no-failover';
  if (lacksBackup) return 'no-backup';
  return ifNodeDies === null ? 'unchecked' : 'protected';
}
