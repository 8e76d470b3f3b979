/**
 * A dead man's switch, as healthchecks.io and similar services offer it: it gets the result of each run, and raises an alarm
 * when it hears nothing. healthchecks.io drops more than five calls a minute, so an extra call at each start would cost
 * results. A call never stops a run, and delays none by more than a moment.
 */
import { withDeadline } from '../util/clock.ts';
import { EXIT, FailedError, messageOf, type ExitCode } from '../util/errors.ts';
import { readSecret } from '../inventory/secrets.ts';
import type { MonitorEndpoint } from '../model/inventory/references.ts';
import { redact } from '../util/redact.ts';
import type { Runtime } from '../model/runtime.ts';
import { writeHeartbeatRecord, readHeartbeatRecord, type HeartbeatRecord } from '../state/heartbeat.ts';
import { withCertificateHint } from '../system/certificate.ts';
import { waitingFor } from '../util/waits.ts';
import { errorInResponse } from './response-errors.ts';

const TIMEOUT_MS = 5_000;
/** healthchecks.io stores this much of a body. */
const TAIL_BYTES = 10_000;
const MAX_RESPONSE_LENGTH = 4_096;

const MINUTE_MS = 60_000;
const MAX_CALLS_PER_MINUTE = 4;
/** An unchanged result is sent again after this time. Runs that cron begins every minute don't end exactly a minute apart. */
const RESEND_MS = 45_000;

/** The exit codes of runs that have not done their job: the service should raise an alarm at once. */
const FAILED: ReadonlySet<ExitCode> = new Set([EXIT.failed, EXIT.usage, EXIT.inconclusive]);

type Beat = 'done' | 'fail';

/**
 * The URL and method of a call. healthchecks.io and similar services want the result at the end of the path, before
 * `?create=1`. Uptime Kuma's push monitors want it as `status` in the query, and before 2.0 only accept GET. Throws if the text
 * is no URL.
 */
function callOf(base: string, what: Beat): { readonly url: string; readonly method: 'GET' | 'POST' } {
  if (!URL.canParse(base)) throw new FailedError('its secret holds no http(s) URL');
  const url = new URL(base);
  if (/\/api\/push\/[^/]+\/?$/.test(url.pathname)) {
    url.searchParams.set('status', what === 'fail' ? 'down' : 'up');
    if (what === 'fail') url.searchParams.set('msg', 'the run of ProxWarden failed');
    return { url: url.href, method: 'GET' };
  }
  const path = url.pathname.replace(/\/$/, '');
  url.pathname = what === 'done' ? path : `${path}/${what}`;
  return { url: url.href, method: 'POST' };
}

/** Whether a call is due: at once if the result has changed, or the last call did not arrive, and otherwise once a minute. */
function isDue({ calls, heard }: HeartbeatRecord, what: Beat, now: number): boolean {
  // Calls in the future were made before the clock was set back.
  const ages = calls.map((at) => now - at).filter((age) => age >= 0 && age < MINUTE_MS);
  if (ages.length >= MAX_CALLS_PER_MINUTE) return false;
  return heard !== what || Math.min(...ages) >= RESEND_MS;
}

export interface Heartbeat {
  /** Reports how a run has ended, with the end of its log, if a call is due. Returns at once. */
  beat(code: ExitCode, log: readonly string[]): void;
  /** Waits until all calls are done. Resolves to why some did not arrive, or null. Never rejects. */
  end(): Promise<string | null>;
}

interface Options {
  /** Null: no heartbeat is configured, and nothing is sent. */
  readonly listener: MonitorEndpoint | null;
  /** The folder with files that only this machine's runs use. */
  readonly folder: string;
  readonly runtime: Pick<Runtime, 'clock' | 'env' | 'httpDispatcher' | 'dispatcher'>;
  readonly signal?: AbortSignal | undefined;
}

export function createHeartbeat({ listener, folder, runtime, signal }: Options): Heartbeat {
  const { clock } = runtime;
  let lastError: string | null = null;
  let last: Promise<void> = Promise.resolve();
  if (listener === null) return { beat: () => undefined, end: () => Promise.resolve(null) };
  const ref = listener;

  /** Returns why the call did not arrive, or null. */
  async function call(what: Beat, body: string): Promise<string | null> {
    try {
      const { url, method } = callOf(ref.kind === 'url' ? ref.url : readSecret(ref, runtime.env), what);
      const { request } = await import('../util/undici.ts');
      const { tls } = ref;
      const dispatcher =
        tls === undefined
          ? await runtime.httpDispatcher()
          : await runtime.dispatcher(new URL(url).origin, tls);
      const pending = withDeadline(clock, TIMEOUT_MS, signal, async (inner) => {
        const answer = await request(url, {
          dispatcher,
          method,
          ...(method === 'POST' ? { body } : {}),
          signal: inner,
        });
        if (answer.statusCode >= 300) {
          await answer.body.dump();
          return `it answers ${answer.statusCode}`;
        }
        let text = '';
        for await (const chunk of answer.body) {
          text += String(chunk);
          if (text.length > MAX_RESPONSE_LENGTH) break;
        }
        return errorInResponse(text);
      });
      return await waitingFor(`${new URL(url).host} to take the heartbeat`, pending);
    } catch (error) {
      return withCertificateHint(messageOf(error));
    }
  }

  async function send(what: Beat, log: readonly string[]): Promise<void> {
    const record = readHeartbeatRecord(folder) ?? { calls: [], heard: null };
    const now = clock.now();
    if (!isDue(record, what, now)) return;
    const calls = [...record.calls, now].slice(-MAX_CALLS_PER_MINUTE);
    // Noted first, since a run that is killed meanwhile has called, too.
    writeHeartbeatRecord(folder, { calls, heard: null });
    const tail = Buffer.from(redact(log.join('\n')))
      .subarray(-TAIL_BYTES)
      .toString();
    const why = await call(what, tail);
    lastError = why === null ? null : redact(why);
    if (why === null) writeHeartbeatRecord(folder, { calls, heard: what });
  }

  return {
    beat(code, log) {
      // Another run had the lock, and reports its own end.
      if (code === EXIT.locked) return;
      const what = FAILED.has(code) ? 'fail' : 'done';
      const lines = [...log];
      // Calls are made one after the other, since the monitor uses the last one that it gets.
      last = last.then(() => send(what, lines));
    },
    async end() {
      await last;
      return lastError === null ? null : `the heartbeat was not heard: ${lastError}`;
    },
  };
}
