/**
 * Logs in as a user. `POST /access/ticket` returns a ticket, which is sent as a cookie, and a CSRF token, which is sent
 * with every write. A ticket works on all nodes of a cluster, since they share the key that signs it.
 *
 * unmeasured: the response to a correct password was not recorded. Its fields are from the schema. The two-hour
 * lifetime of a ticket, and renewal with the ticket as the password, are Proxmox's documented behaviour.
 */

import type * as z from 'zod';
import { clusterSuffix } from '../../model/fragments.ts';
import type { Advice } from '../../util/advice.ts';
import { abortReason, DeadlineError, withDeadline, type Clock } from '../../util/clock.ts';
import { registerSecret } from '../../util/redact.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import { TicketReply } from '../replies/schemas.ts';
import { isNetworkFailure, RequestError } from './failure.ts';
import type { CallOptions, Call, Transport } from './transport.ts';

export interface LoginOptions {
  readonly cluster: string;
  readonly transport: Transport;
  /** Deadline of one request, milliseconds. */
  readonly timeoutMs: number;
  readonly clock: Clock;
}

export interface Login {
  /** Sends a call with the ticket or token that it needs. @throws RequestError */
  readonly send: <T>(endpoint: string, call: Call, schema: z.ZodType<T>, options?: CallOptions) => Promise<T>;
  /** Ends all open requests. */
  readonly close: () => void;
}

/** At this age a ticket is renewed, with the old one as the password. Requests use the old one meanwhile. */
const RENEW_MS = 90 * MINUTE_MS;
/** Proxmox VE expires a ticket after two hours by the node's clock; ours may differ. */
const TICKET_LIFETIME_MS = 115 * MINUTE_MS;
/** How long a login waits for an endpoint, which may be down, before another one is tried in parallel. */
const LOGIN_HEAD_START_MS = 1_000;
/** A refused password is not sent again for this long, since more tries would only get the user locked out. */
const REFUSAL_BACKOFF_MS = MINUTE_MS;

interface Ticket {
  readonly value: string;
  readonly csrf: string;
  /** When the ticket was requested, which is no later than when it was issued. */
  readonly at: number;
}

/** Logs in at the first call. Nothing is kept on disk, so every run logs in again. */
export function createTicketLogin(
  { user, password }: { readonly user: string; readonly password: string },
  { cluster, transport, timeoutMs, clock }: LoginOptions,
): Login {
  let currentTicket: Ticket | null = null;
  let refusal: { readonly at: number; readonly error: RequestError } | null = null;
  const attempts = new Map<string, Promise<Ticket>>();
  const closing = new AbortController();

  function validTicket(): Ticket | null {
    const age = currentTicket === null ? NaN : clock.now() - currentTicket.at;
    // If the clock was set back, the ticket's age is unknown.
    return age >= 0 && age < TICKET_LIFETIME_MS ? currentTicket : null;
  }

  /**
   * Begins a login, one per endpoint at a time. The password is only sent after the endpoint's certificate has been
   * accepted.
   */
  function startLogin(endpoint: string): Promise<Ticket> {
    const known = attempts.get(endpoint);
    if (known !== undefined) return known;
    const made = logIn(endpoint)
      .then(
        (ticket) => {
          currentTicket = ticket;
          return ticket;
        },
        (error: unknown) => {
          if (isRefusal(error)) refusal = { at: clock.now(), error };
          throw error;
        },
      )
      .finally(() => attempts.delete(endpoint));
    attempts.set(endpoint, made);
    // Callers that wait for the ticket get the error; nobody waits for a renewal.
    made.catch(() => undefined);
    return made;
  }

  async function logIn(endpoint: string): Promise<Ticket> {
    const old = validTicket();
    if (old !== null) {
      try {
        return await post(endpoint, old.value);
      } catch (error) {
        if (!isRefusal(error)) throw error;
      }
    }
    return post(endpoint, password);
  }

  async function post(endpoint: string, secret: string, challenge?: string): Promise<Ticket> {
    const at = clock.now();
    const call: Call = {
      method: 'POST',
      path: '/access/ticket',
      params: {
        username: user,
        password: secret,
        ...(challenge === undefined ? {} : { 'tfa-challenge': challenge }),
      },
      what: `login as ${user}`,
      node: null,
    };
    try {
      const reply = await transport.send(endpoint, call, TicketReply, { timeoutMs, signal: closing.signal });
      if (reply.NeedTFA || /^PVE:!?tfa/.test(reply.ticket ?? ''))
        throw new SecondFactorError(
          cluster,
          user,
          async (response) => (await post(endpoint, response, reply.ticket)).value,
        );
      const { ticket: value, CSRFPreventionToken: csrf } = reply;
      if (value === undefined || csrf === undefined)
        throw new RequestError(`login as ${user}: the response of ${endpoint} contains no ticket`, {
          failure: 'answer',
          outcome: 'refused',
        });
      registerSecret(value);
      registerSecret(csrf);
      return { value, csrf, at };
    } catch (error) {
      throw error instanceof RequestError && error.status === 401
        ? wrongPassword(cluster, user, error)
        : error;
    }
  }

  /** The first ticket from any endpoint; rejects if this endpoint fails, or any endpoint refuses the password. */
  async function obtain(endpoint: string): Promise<Ticket> {
    const others = [...attempts].filter(([other]) => other !== endpoint).map(([, attempt]) => attempt);
    // Of another endpoint's errors, only a refused login is passed on. After any other, its promise stays pending.
    const elsewhere = others.map((attempt) =>
      attempt.catch((error: unknown) => {
        if (isRefusal(error)) throw error;
        return new Promise<never>(() => undefined);
      }),
    );
    if (others.length > 0 && !attempts.has(endpoint)) {
      const lead = clock.sleep(LOGIN_HEAD_START_MS, closing.signal).then(
        () => null,
        () => null,
      );
      const early = await Promise.race([...elsewhere, Promise.allSettled(others).then(() => null), lead]);
      if (early !== null) return early;
    }
    return Promise.race([validTicket() ?? startLogin(endpoint), ...elsewhere]);
  }

  /** A ticket for this call. @throws RequestError: the call itself was not sent */
  async function ticketFor(
    endpoint: string,
    call: Call,
    limitMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Ticket> {
    const known = validTicket();
    if (known !== null) {
      if (clock.now() - known.at >= RENEW_MS && !wasRecentlyRefused()) void startLogin(endpoint);
      return known;
    }
    try {
      if (refusal !== null && wasRecentlyRefused()) throw refusal.error;
      return await withDeadline(clock, limitMs, signal, () => obtain(endpoint));
    } catch (error) {
      throw notSent(error, call, endpoint, limitMs, signal);
    }
  }

  function wasRecentlyRefused(): boolean {
    return refusal !== null && Math.abs(clock.now() - refusal.at) < REFUSAL_BACKOFF_MS;
  }

  function notSent(
    error: unknown,
    call: Call,
    endpoint: string,
    limitMs: number,
    signal: AbortSignal | undefined,
  ): unknown {
    const fail = (message: string, failure: RequestError['failure'], hint?: Advice): RequestError =>
      new RequestError(message, { failure, outcome: 'not-sent', login: true, hint, cause: error });
    if (signal?.aborted === true)
      return fail(`${call.what}: aborted (${abortReason(signal).message})`, 'aborted');
    if (error instanceof DeadlineError)
      return fail(
        `${call.what}: login as ${user}: ${endpoint}${clusterSuffix(cluster)} returned no ticket within ${formatDuration(limitMs)}`,
        'timeout',
      );
    if (!(error instanceof RequestError)) return error;
    if (error.failure === 'auth') return fail(error.message, 'auth', error.hint);
    // Another endpoint may issue a ticket, whatever the failure of this one.
    const failure = isNetworkFailure(error) ? error.failure : 'network';
    return fail(`${call.what}: ${error.message}`, failure, error.hint);
  }

  return {
    async send(endpoint, call, schema, callOptions: CallOptions = {}) {
      const end = clock.now() + (callOptions.timeoutMs ?? timeoutMs);
      const left = (): number => Math.max(1, end - clock.now());
      const before = currentTicket;
      const sendWith = (ticket: Ticket) =>
        transport.send(endpoint, call, schema, {
          ...callOptions,
          timeoutMs: left(),
          headers: headersOf(ticket, call),
        });
      const ticket = await ticketFor(endpoint, call, left(), callOptions.signal);
      try {
        return await sendWith(ticket);
      } catch (error) {
        if (!(error instanceof RequestError) || error.status !== 401) throw error;
        // The ticket expired early: the password was changed, or a node's clock differs. The next call gets a new one.
        if (currentTicket === ticket) currentTicket = null;
        // After a 401 nothing was carried out, so a retry is safe, but useless if the ticket was new. Writes are still
        // not retried: the 401 took three seconds and a login takes more, while the write's preconditions (for a start:
        // reads of the last ten seconds, the lease) were checked before that.
        if (call.method !== 'GET' || ticket !== before) throw error;
        return sendWith(await ticketFor(endpoint, call, left(), callOptions.signal));
      }
    },
    close: () => closing.abort(new Error('the client is closed')),
  };
}

/** A server decodes a cookie's value, and a ticket contains `+`, `/` and `=`. */
function headersOf({ value, csrf }: Ticket, { method }: Call): Record<string, string> {
  const cookie = `PVEAuthCookie=${encodeURIComponent(value)}`;
  return method === 'GET' ? { cookie } : { cookie, csrfpreventiontoken: csrf };
}

/** Whether the credentials are wrong for every endpoint. */
function isRefusal(error: unknown): error is RequestError {
  return error instanceof RequestError && error.failure === 'auth';
}

function wrongPassword(cluster: string, user: string, error: RequestError): RequestError {
  const reason = error.raw === '' ? '401' : error.raw;
  return new RequestError(
    `the API${clusterSuffix(cluster)} rejects the password of ${user} (${reason}); check that the user exists in that realm, is not expired or disabled, and that the password is correct`,
    {
      failure: 'auth',
      outcome: 'refused',
      status: 401,
      raw: error.raw,
      hint: `check \`pveum user list\`; reset the password with \`pveum passwd ${user}\` (realm pam: \`passwd\` on the node)`,
    },
  );
}

/** Takes `totp:CODE` or `recovery:KEY`, while the client is open. Returns a ticket, which works as a password. */
type CompleteLogin = (response: string) => Promise<string>;

/** The password is correct, but a second factor is required. */
class SecondFactorError extends RequestError {
  readonly complete: CompleteLogin;
  constructor(cluster: string, user: string, complete: CompleteLogin) {
    super(
      `user ${user}${clusterSuffix(cluster)} requires a second factor (TFA), which cannot be entered in an unattended run`,
      {
        failure: 'auth',
        outcome: 'refused',
        hint: `create an API token with \`pveum user token add ${user} proxwarden --privsep 0\`, and set api.token in the inventory`,
      },
    );
    this.complete = complete;
  }
}

/** Whether the login was refused, so that the request itself was not sent. */
export function isLoginRefused(error: unknown): boolean {
  return error instanceof RequestError && error.login && error.failure === 'auth';
}

/** Null: the error is not about a second factor. */
export function pendingLogin(error: unknown): CompleteLogin | null {
  if (error instanceof SecondFactorError) return error.complete;
  // A request that could not log in has the login's error as its cause.
  return error instanceof RequestError ? pendingLogin(error.cause) : null;
}
