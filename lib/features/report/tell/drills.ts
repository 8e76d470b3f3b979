/** The test restore report, as evidence that backups work: when and how each guest was last verified. Pure. */

import type { DrillHistory, DrillResult } from '../../../model/copies/drill.ts';
import type { ProtectedGuest, Inventory } from '../../../model/inventory/inventory.ts';
import { list, escapeMarkdown, table } from '../../../tell/formats/markdown.ts';
import { formatDuration, formatStamp, zoneOf } from '../../../util/units.ts';

export interface DrillsInput {
  readonly inventory: Pick<Inventory, 'guests'>;
  readonly drilled: Readonly<Record<string, DrillHistory>>;
  /** Why guests could not be tested at the last attempt. */
  readonly untested: Readonly<Record<string, { readonly at: number; readonly why: string }>>;
  readonly only?: ReadonlySet<string> | undefined;
  readonly now: number;
}

export interface DrillLine {
  readonly container: string;
  /** `proven`: the checks passed. `starts`: the copy started and stayed up. `failed`: the last test failed. */
  readonly result: 'proven' | 'starts' | 'failed' | 'never tested';
  readonly last: DrillResult | null;
  /** The last test that the guest passed. */
  readonly passed: DrillResult | null;
  /** Why the guest could not be tested since; null if it could, or if there was no attempt. */
  readonly untested: { readonly at: number; readonly why: string } | null;
}

const RANK: Readonly<Record<DrillLine['result'], number>> = {
  failed: 0,
  'never tested': 1,
  starts: 2,
  proven: 3,
};

/** Every protected guest: unverified ones first, then by oldest verification. */
export function drillLines({ inventory, drilled, untested, only }: DrillsInput): DrillLine[] {
  return Object.values(inventory.guests)
    .filter(({ name, mode }) => mode === 'protect' && (only?.has(name) ?? true))
    .map(({ name }: ProtectedGuest): DrillLine => {
      const { last = null, passed = null } = drilled[name] ?? {};
      const result =
        last === null
          ? 'never tested'
          : last.failure !== null
            ? 'failed'
            : last.level === 'answers'
              ? 'proven'
              : 'starts';
      return { container: name, result, last, passed, untested: untested[name] ?? null };
    })
    .toSorted((a, b) => RANK[a.result] - RANK[b.result] || (a.last?.at ?? 0) - (b.last?.at ?? 0));
}

export function drillsMarkdown(input: DrillsInput): string {
  const { now } = input;
  const lines = drillLines(input);
  const of = (result: DrillLine['result']): DrillLine[] => lines.filter((line) => line.result === result);
  const tested = lines.flatMap(({ container, last }) => (last === null ? [] : [{ container, last }]));
  const cell = (ms: number | null): string => (ms === null ? '–' : formatDuration(ms));
  return [
    '# Test restores',
    `As of ${formatStamp(now)} ${zoneOf(now)}. Each test restores the backup that a failover would use, starts the copy without a network, and deletes it. If a standby already contains that backup, the standby is started and stopped instead.`,
    list([
      `passed their checks: **${of('proven').length}** of ${lines.length} protected guests`,
      `started and kept running, service not checked: **${of('starts').length}**`,
      `failed the last test: **${of('failed').length}**`,
      `never tested: **${of('never tested').length}**`,
    ]),
    ...(of('failed').length === 0
      ? []
      : [
          '## Failed',
          list(
            of('failed').map(
              ({ container, last, passed }) =>
                `**${escapeMarkdown(container)}**: ${escapeMarkdown(last?.failure ?? '')} (${formatStamp(last?.at ?? 0)}). Last passed: ${passed === null ? 'never' : formatStamp(passed.at)}`,
            ),
          ),
        ]),
    ...(of('never tested').length === 0
      ? []
      : [
          '## Never tested',
          list(
            of('never tested').map(
              ({ container, untested }) =>
                `**${escapeMarkdown(container)}**${untested === null ? '' : `: ${escapeMarkdown(untested.why)} (${formatStamp(untested.at)})`}`,
            ),
          ),
        ]),
    ...(tested.length === 0
      ? []
      : [
          '## Latest results',
          table(
            [
              'Name',
              `Tested (${zoneOf(now)})`,
              'Result',
              'Restore',
              'Start',
              'First response',
              'Backup',
              'Node',
              'Tested without',
              'Operation',
            ],
            tested.map(({ container, last }) => [
              escapeMarkdown(container),
              formatStamp(last.at),
              last.failure !== null ? '**failed**' : last.level === 'answers' ? 'passed' : 'started',
              last.standby === true ? 'standby' : cell(last.restoreMs),
              cell(last.startMs),
              cell(last.answerMs),
              `${escapeMarkdown(last.volid)} (${formatStamp(last.backupAt)})`,
              escapeMarkdown(last.node),
              escapeMarkdown(
                [...last.without, ...last.unasked.map((label) => `${label} (not checked)`)].join(', ') || '–',
              ),
              last.operation,
            ]),
          ),
          'To see the steps of a test, run `proxwarden history --operation OPERATION`.',
        ]),
  ].join('\n\n');
}
