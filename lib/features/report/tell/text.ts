/** Writes the report for a terminal. `audit` and `doctor` show the details that it only counts. Pure. */

import { INTERNAL } from '../../../model/internal.ts';
import { table } from '../../../tell/formats/tables.ts';
import { wrapLines } from '../../../tell/formats/wrap.ts';
import { counted, oneLine } from '../../../util/text.ts';
import { formatMoment } from '../../../util/units.ts';
import { downtimeText, uptimeText } from './figures.ts';
import { incidentsOf } from './incident.ts';
import type { Report } from './model.ts';
import { listedOutages } from './outages.ts';
import { titleFor } from './period.ts';
import { headline, healthOf, originText } from './summary.ts';

export function reportText(report: Report, width: number): string {
  const { containers, findings, period, looked, at } = report;
  const paragraph = (...lines: readonly string[]): string => wrapLines(lines.join('\n'), width, true);
  const outages = listedOutages(report);
  return [
    paragraph(`ProxWarden: ${headline(report)}`, originText(report)),
    ...incidentsOf(report).map(({ title, reasons, steps }) =>
      paragraph(
        title,
        ...[...reasons, ...steps.map((step) => `→ ${step}`)].map((line) => `  ${oneLine(line)}`),
      ),
    ),
    ...report[INTERNAL].remarks.map((text) => paragraph(`warning: ${oneLine(text)}`)),
    `${titleFor('Availability', period)}:\n${table(
      ['GUEST', 'NOW', 'AVAILABILITY', 'DOWNTIME', 'LAST BACKUP'],
      containers.map((guest) => [
        guest.container,
        healthOf(guest)[1],
        uptimeText(guest.uptime),
        downtimeText(guest.uptime),
        guest.backup.text,
      ]),
      width,
    )}`,
    outages.length === 0
      ? `${titleFor('No outages', period)}.`
      : `${titleFor('Outages', period)}:\n${table(
          ['SINCE', 'GUEST', 'DURATION', 'CAUSE AND ACTION'],
          outages.map(({ since, container, lasted, cause, done }) => [
            formatMoment(since, at),
            container,
            lasted,
            [cause ?? 'not recorded on this host', ...done].join('; '),
          ]),
          width,
        )}`,
    paragraph(
      ...(looked && findings.length > 0
        ? [`\`proxwarden doctor\` has ${counted(findings.length, 'finding')}.`]
        : []),
      'Run `proxwarden audit` for predictions, and `proxwarden history` for operations.',
    ),
  ].join('\n\n');
}
