/** The ping probe: uses fping or the system's own ping, which may open the raw sockets that this process may not. */
import pLimit from 'p-limit';
import type { ProbeSpec } from '../../model/inventory/probe.ts';
import type { ExecResult } from '../../model/runtime.ts';
import { execFile } from '../../system/exec.ts';
import { plainText } from '../../util/text.ts';
import { ProbeError, type Attempt, type AttemptOutcome } from './attempt.ts';
import { pingWithFping, findFping } from './fping.ts';
import { connectionFailure, nameFailure, timeoutFailure, routeFailure } from './reasons.ts';

/** Limits the processes of ping that run in place of an fping which can't be used: by then many more attempts are under way. */
const fallbackLimit = pLimit(64);

/** Sends one echo request. Rejects with ProbeError when there is no reply. */
export async function pingAttempt(
  spec: Extract<ProbeSpec, { kind: 'ping' }>,
  attempt: Attempt,
): Promise<AttemptOutcome> {
  const { deps, timeoutMs } = attempt;
  const address = await addressOf(spec.host, attempt);
  const fping = findFping(deps.path);
  if (fping === undefined) return pingAddress(address, attempt);
  const outcome = await pingWithFping(fping, address, attempt);
  if (outcome !== null) return outcome;
  attempt.setWaitReason('not asked in time: fping does not work, and there are too many to ping');
  const tooLate = deps.clock.now() + timeoutMs / 2;
  return fallbackLimit(() => {
    // With less time than that, silence says nothing.
    if (deps.clock.now() < tooLate) attempt.setWaitReason(undefined);
    return pingAddress(address, attempt);
  });
}

/** Pings with the system's own ping. */
async function pingAddress(address: string, attempt: Attempt): Promise<AttemptOutcome> {
  const { deps, signal, timeoutMs } = attempt;
  if (signal.aborted) throw timeoutFailure(timeoutMs);
  // Whole seconds, since busybox knows no others; the deadline ends it earlier. `--`: a host is never an option.
  const args = ['-n', '-c', '1', '-W', String(Math.max(1, Math.ceil(timeoutMs / 1000))), '--', address];
  const env = { PATH: deps.path, LC_ALL: 'C' };
  // The signal ends ping at the deadline. With the same time here, chance would decide which message comes.
  const request = { file: 'ping', args, env, stdin: '', timeoutMs: timeoutMs * 2, signal };
  return pingOutcome(await execFile(request, { killAtOnce: true }), attempt);
}

/** Reads ping's output (iputils or busybox, LC_ALL=C) as an outcome; throws ProbeError when there was no reply. */
function pingOutcome(ping: ExecResult, attempt: Attempt): AttemptOutcome {
  if (ping.exitCode === 0) {
    attempt.markAlive();
    const time = /\btime[=<]([\d.]+) ?ms/.exec(ping.stdout)?.[1];
    return { ok: true, latencyMs: time === undefined ? undefined : Number(time) };
  }
  if (ping.notFound === true) throw new ProbeError('ping not found (install iputils-ping)', false, true);
  const output = `${ping.stdout}\n${ping.stderr}`;
  const failure = routeFailure(output);
  if (failure !== undefined) throw failure;
  if (ping.exitCode === 1) throw timeoutFailure(attempt.timeoutMs);
  const line = ping.stderr.split('\n').find((each) => each.trim() !== '') ?? '';
  throw new ProbeError(
    `ping failed: ${plainText(line) || (ping.failure ?? `exit ${ping.exitCode ?? '?'}`)}`,
    false,
    true,
  );
}

/** The name is looked up here, so that a silent name server does not look like a silent host. */
async function addressOf(host: string, attempt: Attempt): Promise<string> {
  try {
    const [first] = await attempt.lookUp(host);
    if (first !== undefined) return first.address;
  } catch (error) {
    throw connectionFailure(error, host);
  }
  throw nameFailure(host);
}
