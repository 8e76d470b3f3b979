/** Runs `failover` for several containers: one plan, one question, and a result for each. */
import { actOn } from '../act/run/batch.ts';
import { checkCoverage } from '../act/backup/jobs.ts';
import { carryOut } from '../act/failover/operate.ts';
import type { Outcome } from '../act/operation/outcome.ts';
import {
  BlockedError,
  EXIT,
  FailedError,
  messageOf,
  rethrowUnlessExpected,
  type ExitCode,
} from '../errors.ts';
import type { Decision, Plan } from '../model/decision.ts';
import type { Operation } from '../model/operation.ts';
import { decisionLine } from '../tell/format.ts';
import { toJson } from '../tell/json.ts';
import { nextsOf, reasonsOf } from '../tell/together.ts';
import { wordFor } from '../model/guest-kind.ts';
import { counted, listed } from '../text.ts';
import { confirmed, planLine, type MoveArgs } from './move.ts';
import { show, showOutcome } from './print.ts';
import type { Session } from './session.ts';

/** Another run may be restoring. A person waits no longer than an operation does. */
const WAIT_MS = 3_600_000;

interface Ended {
  readonly container: string;
  readonly operation: string;
  /** `running`: the operation was interrupted, and the next run goes on with it. */
  readonly status: Outcome['status'] | 'running';
  readonly text: string;
}

/**
 * Shows the plan and carries it out, unless this is a dry run. A container that can't be moved holds up no other; its error is
 * thrown at the end.
 */
export async function moveSeveral(
  session: Session,
  { decisions, plan = null }: { readonly decisions: readonly Decision[]; readonly plan?: Plan | null },
  args: MoveArgs,
): Promise<ExitCode> {
  const { invocation, teller } = session;
  const { io } = invocation;
  const { dryRun, json } = args;
  const moving = decisions.filter(acts);
  const left = decisions.filter((decision) => !acts(decision)).map(whyLeft);
  const lines = decisions.map(decisionLine);
  const saved = plan === null ? {} : { plan: plan.id, expiresAt: plan.expiresAt };
  if (json && (dryRun || moving.length === 0)) io.out(toJson({ decisions, ...saved }));
  else if (dryRun) {
    const names = moving.map(({ container }) => container).join(' ');
    for (const line of [...lines, ...(plan === null ? [] : [planLine(plan, names)])]) show(io, line);
  }
  if (moving.length === 0) throw new BlockedError(...notMoved(left, dryRun));
  if (dryRun) return left.length === 0 ? EXIT.unhealthy : EXIT.blocked;
  const question = `${counted(moving.length, wordFor(moving.flatMap(({ current }) => current ?? [])))} will be moved:\n${lines.map((line) => `  ${line}`).join('\n')}`;
  if (!(await confirmed(question, args, invocation)))
    for (const text of lines) teller.tell({ kind: 'note', level: 'info', container: null, text });
  const ended: Ended[] = [];
  await actOn(session, moving, async (op) => void ended.push(await endOf(session, op)), { waitMs: WAIT_MS });
  if (ended.some(({ status }) => status === 'done')) await checkCoverage(session);
  await teller.end();
  if (json) io.out(toJson({ operations: ended, left }));
  else for (const { status, text } of ended) if (status === 'done') showOutcome(io, text);
  const undone = ended.filter(({ status }) => status !== 'done');
  const unbegun = moving
    .filter(({ container }) => !ended.some((one) => one.container === container))
    .map(({ container }) => ({ container, text: 'another run is at it, or its turn has not come' }));
  const all = [...left, ...unbegun, ...undone.map(({ container, text }) => ({ container, text }))];
  if (all.length === 0) return EXIT.ok;
  const failed = undone.some(({ status }) => status !== 'cancelled');
  throw new (failed ? FailedError : BlockedError)(...notMoved(all, false));
}

function acts({ kind }: Decision): boolean {
  return kind === 'failover' || kind === 'start' || kind === 'restart';
}

/** Rejects with errors that end the whole command. */
async function endOf(session: Session, op: Operation): Promise<Ended> {
  const about = { container: op.container, operation: op.id };
  try {
    const { status, text } = await carryOut(session, op);
    return { ...about, status, text };
  } catch (error) {
    rethrowUnlessExpected(error, session.signal);
    return { ...about, status: 'running', text: messageOf(error) };
  }
}

interface Left {
  readonly container: string;
  readonly text: string;
  readonly next?: string;
}

function whyLeft({ container, why, gates }: Decision): Left {
  const next = gates.find(({ ok }) => !ok)?.flip ?? null;
  return { container, text: why, ...(next === null ? {} : { next }) };
}

/** The message and hint for containers that were not moved. Equal ones appear once. */
function notMoved(left: readonly Left[], dryRun: boolean): [string, { hint?: string }] {
  const names = left.map(({ container }) => container);
  const all = left.map((one) => ({ ...one, title: '' }));
  const hint = nextsOf(all).join('; ');
  const verb = dryRun ? 'would not be' : names.length === 1 ? 'is not' : 'are not';
  return [
    `${listed(names)} ${verb} failed over: ${reasonsOf({ all }).join('; ')}`,
    hint === '' ? {} : { hint },
  ];
}
