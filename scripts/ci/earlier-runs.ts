/** Reports what earlier dispatches did. Gitea cancels a job when its workflow is dispatched again, which cuts its log. */

import * as z from 'zod';
import { formatAgo, HOUR_MS } from '../../lib/util/units.ts';
import { refuseIfMain } from '../run-if-main.ts';
import { codeBlock, report, type Job } from './job.ts';
import type { Program } from './program.ts';

const MAX_OPERATIONS = 500;
const ADVICE = `If a job was cancelled, the next check-and-failover finishes its move or rolls it back. The service also starts the remaining guests of a confirmed recovery. The remaining guests of a planned move or failback need a new plan.`;

const History = z.array(
  z.object({
    operation: z.string(),
    label: z.string(),
    container: z.string(),
    status: z.string(),
    startedAt: z.number(),
    endedAt: z.number().nullable(),
    moveText: z.string().nullable(),
    requestedBy: z.object({ actor: z.string() }).optional(),
  }),
);

export async function reportEarlierRuns(job: Job, proxwarden: Program): Promise<void> {
  const { stdout } = await proxwarden(['history', '--json', `--limit=${MAX_OPERATIONS}`]);
  const now = job.runtime.clock.now();
  // If the state is unusable, the job's main command explains why.
  const lines = (History.safeParse(JSON.parse(stdout || '[]')).data ?? []).flatMap((row) => {
    const { container, label, requestedBy, endedAt, moveText } = row;
    if (requestedBy === undefined || now - (endedAt ?? now) > HOUR_MS) return [];
    const result = [endedAt === null ? 'not finished' : row.status, moveText ?? []].flat().join(', ');
    return `${container}: ${label} ${result} (${requestedBy.actor}, ${formatAgo(row.startedAt, now)}, ${row.operation})`;
  });
  if (lines.length > 0)
    report(job, `### Moves of the last hour\n\n${codeBlock(lines.join('\n'))}\n\n${ADVICE}`);
}

refuseIfMain(import.meta.url);
