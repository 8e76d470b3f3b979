/**
 * Formats the report in Prometheus' text format, for node_exporter's textfile collector. Unknown values have no sample,
 * because an alert on them would be about ProxWarden, not the guest. Pure.
 */

import type { HistoryRow } from '../../../tell/views/history.ts';
import type { NodeRow } from '../../../tell/views/node-table.ts';
import { redact } from '../../../util/redact.ts';
import type { Averages } from './figures.ts';
import type { Report, ReportGuest } from './model.ts';

type Labels = Readonly<Record<string, string>>;
interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

const VERDICTS = ['healthy', 'unhealthy', 'stopped-by-hand', 'inconclusive', 'unknown'];
const OUTCOMES = ['automatic', 'by-hand', 'nothing', 'blocked'];
const KINDS: readonly HistoryRow['kind'][] = ['failover', 'backup', 'restore', 'restart', 'start'];

export function reportMetrics(report: Report): string {
  const { at, lastRunAt, paused, nodes, containers, findings, operations, looked } = report;
  const each = (value: (guest: ReportGuest) => number | null): Sample[] =>
    containers.flatMap((guest) => {
      const number = value(guest);
      return number === null ? [] : [{ labels: labelsOf(guest), value: number }];
    });
  const ofNodes = (value: (row: NodeRow) => number | null): Sample[] =>
    nodes.flatMap((row) => {
      const number = value(row);
      return number === null ? [] : [{ labels: { cluster: row.cluster, node: row.node }, value: number }];
    });
  const averaged = (of: (figures: Averages) => readonly (readonly [Labels, number | null])[]): Sample[] =>
    containers.flatMap((guest) =>
      (['day', 'week', 'month'] as const).flatMap((window) =>
        of(guest.averages[window]).flatMap(([more, value]) =>
          value === null ? [] : [{ labels: { ...labelsOf(guest), window, ...more }, value }],
        ),
      ),
    );
  return [
    metric('report_timestamp_seconds', 'Unix time at which this report was generated.', single(at / 1000)),
    metric(
      'last_run_timestamp_seconds',
      'Unix time of the last check-and-failover run.',
      lastRunAt === null ? [] : single(lastRunAt / 1000),
    ),
    metric(
      'paused',
      '1 if automatic actions are paused, by an operator or because the state was lost.',
      single(bit(paused !== null)),
    ),
    metric(
      'node_online',
      '1 if the node is online. Absent while its cluster is unreachable.',
      ofNodes(({ state }) => (state === 'unknown' ? null : bit(state === 'online'))),
    ),
    metric(
      'node_last_answer_timestamp_seconds',
      'Unix time of the last response from the node.',
      ofNodes(({ lastAnswerAt }) => seconds(lastAnswerAt)),
    ),
    metric(
      'node_switched_off',
      '1 if ProxWarden has fenced the node and it has not been online since.',
      ofNodes(({ switchedOffAt }) => bit(switchedOffAt !== null)),
    ),
    metric(
      'node_maintenance',
      '1 if the node is in maintenance.',
      ofNodes(({ maintenance }) => bit(maintenance !== null)),
    ),
    metric(
      'container_info',
      'Node, vmid and generation (epoch) of the current copy of the guest. Always 1.',
      containers.map(({ current, mode, ...rest }) => ({
        labels: {
          ...labelsOf(rest),
          mode,
          node: current?.node ?? '',
          vmid: String(current?.vmid ?? ''),
          epoch: String(current?.epoch ?? ''),
        },
        value: 1,
      })),
    ),
    metric(
      'container_verdict',
      '1 for the current health of the guest, 0 for all other values.',
      containers.flatMap((c) =>
        VERDICTS.map((verdict) => ({
          labels: { ...labelsOf(c), verdict },
          value: bit(verdict === c.verdict),
        })),
      ),
    ),
    metric(
      'container_consecutive_failures',
      'Number of consecutive runs that found the guest unhealthy.',
      each((c) => Number(c.failures.split('/')[0])),
    ),
    metric(
      'container_hands_off',
      '1 if the guest is in the error state, which blocks automatic actions until proxwarden ack is run.',
      each((c) => bit(c.error !== null)),
    ),
    metric(
      'container_maintenance',
      '1 if the guest or its node is in maintenance.',
      each((c) => bit(c.maintenance !== null)),
    ),
    metric(
      'container_latency_seconds',
      'Latency percentiles of the slowest check in healthy runs.',
      averaged(({ p50Ms, p95Ms, maxMs }) => [
        [{ percentile: '50' }, seconds(p50Ms)],
        [{ percentile: '95' }, seconds(p95Ms)],
        [{ percentile: '100' }, seconds(maxMs)],
      ]),
    ),
    metric(
      'container_availability_ratio',
      'Share of the monitored time in which the guest was healthy: today (UTC), in the last 7 days or in the last 30 days.',
      averaged(({ availability }) => [[{}, availability]]),
    ),
    metric(
      'container_backup_timestamp_seconds',
      'Unix time of the backup that a failover would use.',
      each((c) => seconds(c.backup.at)),
    ),
    metric(
      'container_backup_max_age_seconds',
      'Maximum age of a backup for a failover (backup.maxAge).',
      each((c) => c.backup.rpoMs / 1000),
    ),
    metric(
      'container_drill_passed',
      '1 if the last test restore passed, 0 if it failed.',
      each((c) => (c.drilled === null ? null : bit(c.drilled.last.failure === null))),
    ),
    metric(
      'container_drill_passed_timestamp_seconds',
      'Unix time of the last test restore that passed.',
      each((c) => seconds(c.drilled?.passed?.at ?? null)),
    ),
    metric(
      'container_standby_backup_timestamp_seconds',
      'Unix time of the backup that the standby was restored from. 0 if a standby is configured but missing.',
      each((c) => (c.standby === null ? null : (seconds(c.standby.ready?.backupAt ?? null) ?? 0))),
    ),
    ...(looked
      ? [
          metric(
            'container_backup_usable',
            '1 if the guest has a usable backup within backup.maxAge.',
            each((c) =>
              c.backup.kind === 'unknown' ? null : bit(c.backup.kind === 'fresh' || c.backup.kind === 'late'),
            ),
          ),
          metric(
            'container_failover_outcome',
            '1 for the predicted outcome if the node or the service failed now, 0 for all other outcomes.',
            containers.flatMap((c) =>
              (['node-dies', 'service-dies'] as const).flatMap((event) => {
                const fate = event === 'node-dies' ? c.nodeDies : c.serviceDies;
                return fate === null
                  ? []
                  : OUTCOMES.map((outcome) => ({
                      labels: { ...labelsOf(c), event, outcome },
                      value: bit(outcome === fate.outcome),
                    }));
              }),
            ),
          ),
          metric(
            'findings',
            'Number of problems that doctor reports, by level.',
            (['fail', 'warn'] as const).map((level) => ({
              labels: { level },
              value: findings.filter((f) => f.level === level).length,
            })),
          ),
        ]
      : []),
    metric(
      'last_operation_timestamp_seconds',
      'Unix time at which the last operation of each kind started.',
      KINDS.flatMap((kind) => {
        const last = operations.find((op) => op.kind === kind);
        return last === undefined
          ? []
          : [
              {
                labels: { kind, container: last.container, status: last.status },
                value: last.startedAt / 1000,
              },
            ];
      }),
    ),
  ].join('');
}

function labelsOf({ container, cluster }: Pick<ReportGuest, 'container' | 'cluster'>): Labels {
  return { container, cluster };
}

function single(value: number): Sample[] {
  return [{ labels: {}, value }];
}

function bit(is: boolean): number {
  return is ? 1 : 0;
}

function seconds(ms: number | null): number | null {
  return ms === null ? null : ms / 1000;
}

function metric(name: string, help: string, samples: readonly Sample[]): string {
  if (samples.length === 0) return '';
  const full = `proxwarden_${name}`;
  return [
    `# HELP ${full} ${help}`,
    `# TYPE ${full} gauge`,
    ...samples.map(({ labels, value }) => `${full}${labelText(labels)} ${Number(value.toPrecision(13))}`),
    '',
  ].join('\n');
}

function labelText(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}="${escaped(value)}"`);
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}

function escaped(value: string): string {
  return redact(value).replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
