/**
 * Polls the guests. A forge may start the next scheduled job hours later, when the counts have expired, so a job
 * follows up a failure itself. Operations run in processes that outlive the job.
 */

import { withSession, type Session } from '../../lib/cli/session.ts';
import { undecidedGuests } from '../../lib/decide/health/undecided.ts';
import { createNotice } from '../../lib/tell/notify/facts/notices.ts';
import { EXIT, type ExitCode } from '../../lib/util/errors.ts';
import { pollUntil } from '../../lib/util/poll.ts';
import { listed } from '../../lib/util/text.ts';
import { formatDuration, MINUTE_MS } from '../../lib/util/units.ts';
import { refuseIfMain } from '../run-if-main.ts';
import { codeBlock, report, setOutput, type Job } from './job.ts';
import { privilegedProgram, type Program } from './program.ts';

const FOLLOW_UP_MS = 5 * MINUTE_MS;
const POLL_EVERY_MS = 15_000;
/** After any other exit code, all is well or the command cannot run. */
const FOLLOWED_UP: ReadonlySet<ExitCode> = new Set([
  EXIT.unhealthy,
  EXIT.blocked,
  EXIT.inconclusive,
  EXIT.locked,
]);

type Host = Pick<Job, 'runtime' | 'io' | 'signal' | 'cwd' | 'env'>;

interface Polled {
  readonly code: ExitCode;
  readonly undecided: readonly string[];
}

export async function checkAndFailover(job: Job): Promise<ExitCode> {
  const proxwarden = await privilegedProgram(job);
  const { code, undecided } = await pollUntilDecided(job, proxwarden);
  const status = await proxwarden(['status']);
  report(job, `### check-and-failover: exit ${code}\n\n${codeBlock(status.text)}`);
  setOutput(job, 'code', code);
  // The forge reports a failed job, also to an owner without a notification target.
  if (undecided.length > 0) {
    job.io.workflow?.(`::error::${undecidedText(undecided)}`);
    return code;
  }
  if (code === EXIT.unhealthy)
    job.io.workflow?.('::warning::a guest is unhealthy, or a failover has started');
  return code === EXIT.unhealthy || code === EXIT.locked ? EXIT.ok : code;
}

/** Alerts if the time runs out first. */
export async function pollUntilDecided(job: Host, proxwarden: Program): Promise<Polled> {
  const polled = await pollUntil(job.runtime.clock, job.signal, {
    what: 'a decision about the failing guests',
    everyMs: POLL_EVERY_MS,
    limitMs: FOLLOW_UP_MS,
    read: () => poll(job, proxwarden),
    isDone: ({ undecided }) => undecided.length === 0,
  });
  if (polled.undecided.length > 0) await inSession(job, proxwarden, (session) => alert(session, polled));
  return polled;
}

async function poll(job: Host, proxwarden: Program): Promise<Polled> {
  const { code } = await proxwarden(['check-and-failover', '--detach'], { live: true });
  if (!FOLLOWED_UP.has(code)) return { code, undecided: [] };
  const undecided = await inSession(job, proxwarden, ({ inventory, state, operations }) =>
    undecidedGuests(inventory, state.read(), {
      busy: operations.running().map(({ container }) => container),
      isBlocked: code === EXIT.blocked,
    }),
  );
  return { code, undecided };
}

function alert({ state, notifier, runtime }: Session, { undecided }: Polled): void {
  // A guest that counts as down has its alert already.
  const names = undecided.filter((name) => state.read().containers[name]?.down !== true);
  if (names.length === 0) return;
  const title = `Failing checks: ${listed(names, 3)}`;
  notifier.add([
    createNotice(runtime.clock.now(), 'needs-person', 'warning', null, title, undecidedText(names)),
  ]);
}

function undecidedText(names: readonly string[]): string {
  return `The checks of ${listed(names)} still failed after ${formatDuration(FOLLOW_UP_MS)}, and no recovery was due yet. The next scheduled job may be hours away. Run the workflow check-and-failover again.`;
}

function inSession<T>(job: Host, { inventory, state }: Program, use: (session: Session) => T): Promise<T> {
  return withSession(
    { inventory, state, json: false, logLevel: 'warn' },
    { ...job, runtime: { ...job.runtime, env: job.env } },
    { lenient: true, despiteBroken: true, despiteIsolation: true, quiet: true },
    use,
  );
}

refuseIfMain(import.meta.url);
