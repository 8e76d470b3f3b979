/** The content of `report` in any format. Pure. */

import type { StandbyOverview } from '../../../decide/standby/overview.ts';
import type { Observation } from '../../../model/cluster/observation.ts';
import type { DrillHistory } from '../../../model/copies/drill.ts';
import type { Copy } from '../../../model/decision.ts';
import type { INTERNAL } from '../../../model/internal.ts';
import type { Revision } from '../../../model/inventory/checkout.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import type { Item } from '../../../model/items.ts';
import type { EventRecord, Operation } from '../../../model/operation.ts';
import type { State } from '../../../model/state/state.ts';
import type { Day, DaySummary } from '../../../state/history/availability.ts';
import type { StandbyRecord } from '../../../state/polls/standbys.ts';
import type { RequiredAction } from '../../../tell/notify/wording/action-required.ts';
import type { HistoryRow } from '../../../tell/views/history.ts';
import type { NodeRow } from '../../../tell/views/node-table.ts';
import type { StatusRow } from '../../../tell/views/status-table.ts';
import type { Diagnosis } from '../../doctor/decide/diagnose.ts';
import type { DoctorFacts, DoctorFinding } from '../../doctor/decide/facts.ts';
import type { NodeAudit } from '../../doctor/tell/audit/model.ts';
import type { PredictionRow } from '../../doctor/tell/consequences.ts';
import type { Backup } from './backups.ts';
import type { Uptime, Averages, DayFigures, Hours } from './figures.ts';
import type { Outage } from './outages.ts';
import type { Period } from './period.ts';

export interface ReportInput {
  readonly inventory: Inventory;
  readonly state: State;
  /** The results of a fresh poll; null if there was none, and only `last` is available. */
  readonly looked: { readonly facts: DoctorFacts; readonly diagnosis: Diagnosis } | null;
  readonly last: Observation | null;
  readonly days: readonly Day[];
  readonly older: readonly DaySummary[];
  /** The events, oldest first. */
  readonly events: readonly EventRecord[];
  /** The results of the guests' last tests. */
  readonly drilled?: Readonly<Record<string, DrillHistory>> | undefined;
  /** Stopped copies that a failover can start. */
  readonly standbys?: StandbyRecord | undefined;
  readonly operations: readonly Operation[];
  /** The operations that have not ended. */
  readonly running: readonly Operation[];
  /** By guest: what to show about one of those that no process continues. */
  readonly interrupted?: ReadonlyMap<string, string> | undefined;
  readonly problems: readonly string[];
  readonly only?: ReadonlySet<string> | undefined;
  /** Default: all days that are kept. */
  readonly period?: Period | undefined;
  readonly now: number;
}

export interface Report {
  readonly at: number;
  /** The days of `history`, `uptime` and `outages`. */
  readonly period: Period;
  readonly lastRunAt: number | null;
  /** There was no run for three intervals, so nothing is checked and nothing would be done. */
  readonly stale: boolean;
  /** false: the report is made from the state alone, without backups and predictions. */
  readonly looked: boolean;
  /** A poll was made, but no cluster was reachable. */
  readonly blind: boolean;
  readonly paused: State['paused'];
  /** Set if `sync` follows the inventory. */
  readonly revision?: Revision;
  /** Important notes for the top of the report, one sentence each. */
  readonly notices: readonly string[];
  /** The current conditions that require action, as in `status`. */
  readonly needs: readonly RequiredAction[];
  readonly items: readonly Item[];
  readonly nodes: readonly NodeRow[];
  readonly containers: readonly ReportGuest[];
  /** By node: the guests that would recover if it failed. */
  readonly audit: readonly NodeAudit[];
  /** The predictions, by cluster. */
  readonly consequences: readonly { readonly cluster: string; readonly rows: readonly PredictionRow[] }[];
  /** The problems that `doctor` finds, the worst first. */
  readonly findings: readonly DoctorFinding[];
  /** The operations, newest first. */
  readonly operations: readonly HistoryRow[];
  readonly [INTERNAL]: {
    /** `notices` in two parts: the conditions with their next steps, and the other sentences. */
    readonly actions: readonly RequiredAction[];
    readonly remarks: readonly string[];
    /** The predictions that `audit` does not contain. */
    readonly scenarios: readonly PredictionRow[];
  };
}

export interface ReportGuest extends Omit<StatusRow, 'cooldownUntil' | 'failoversWithinDay'> {
  readonly cluster: string;
  readonly current: Copy | null;
  /** An old copy runs beside the current one. */
  readonly runsTwice?: true;
  /** The first failed check of the current outage, epoch ms. */
  readonly downSince: number | null;
  readonly uptime: Uptime;
  readonly averages: { readonly day: Averages; readonly week: Averages; readonly month: Averages };
  /** The figures of the last 30 days, oldest first; null if no run polled the guest. */
  readonly days: readonly { readonly date: string; readonly figures: DayFigures | null }[];
  /** The availability on each day of the period, oldest first, 0 to 1; null if the guest was not monitored. */
  readonly history: readonly (number | null)[];
  /** The figures of the last 72 hours, the present one included. */
  readonly hours: Hours;
  /** The outages, newest first. */
  readonly outages: readonly Outage[];
  readonly backup: Backup;
  /** The guest's last tests; null if there were none. */
  readonly drilled: DrillHistory | null;
  /** Null if the guest has no standby and none is configured. */
  readonly standby: StandbyOverview | null;
  readonly nodeDies: PredictedOutcome | null;
  readonly serviceDies: PredictedOutcome | null;
}

export interface PredictedOutcome {
  readonly outcome: 'automatic' | 'by-hand' | 'nothing' | 'blocked';
  readonly text: string;
}

/** The report's own poll may find this before the daily check does. */
export function isUnprotected({ mode, verdict, nodeDies, backup }: ReportGuest): boolean {
  return (
    mode === 'protect' && verdict === 'healthy' && (nodeDies?.outcome === 'blocked' || backup.kind === 'old')
  );
}
