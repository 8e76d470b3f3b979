/**
 * Chooses the endpoint for each request. Reads go to the current endpoint, then to the others in order if the response
 * is incomplete or a proxy's error, or the endpoint has no address for the node. After an error that proves nothing,
 * they are repeated once. Writes go only to the current endpoint, and only once.
 */

import type * as z from 'zod';
import { clusterSuffix } from '../../model/fragments.ts';
import type { Clock } from '../../util/clock.ts';
import { InputError } from '../../util/errors.ts';
import {
  isGatewayError,
  isNetworkFailure,
  isPeerFailure,
  isUnknownNode,
  RequestError,
  isInconclusiveRead,
  WithheldError,
} from './failure.ts';
import type { Login } from './tickets.ts';
import type { CallOptions, Call } from './transport.ts';

/** An unresponsive endpoint is skipped for this long, so that it costs one timeout instead of one per call. */
const SKIP_UNRESPONSIVE_MS = 60_000;

/** A read is repeated only if its error came this fast, so that a poll keeps its deadline. */
const REPEAT_WITHIN_MS = 1_000;

export interface FailedRead {
  readonly call: Call;
  readonly error: RequestError;
}

export interface EndpointRotation {
  readonly use: (endpoint: string) => void;
  readonly current: () => string;
  /** True for an endpoint that recently failed to respond, while another one did respond. */
  readonly recentlyUnresponsive: (endpoint: string) => boolean;
  readonly unansweredReads: () => ReadonlyMap<string | null, number>;
  readonly failedReads: () => FailedRead[];
  /** Sends to this endpoint only. Whether it responds also affects later calls. */
  readonly sendTo: <T>(
    endpoint: string,
    call: Call,
    schema: z.ZodType<T>,
    options?: CallOptions,
  ) => Promise<T>;
  readonly read: <T>(call: Call, schema: z.ZodType<T>, options?: CallOptions) => Promise<T>;
  readonly write: <T>(call: Call, schema: z.ZodType<T>, options?: CallOptions) => Promise<T>;
}

export function createRotation(options: {
  cluster: string;
  endpoints: readonly string[];
  send: Login['send'];
  clock: Clock;
}): EndpointRotation {
  const { cluster, endpoints, send, clock } = options;
  const [first] = endpoints;
  if (first === undefined)
    throw new InputError(`cluster ${cluster} has no API endpoint; add at least one to api.endpoints`);
  let used = first;
  const unanswered = new Map<string | null, number>();
  const countUnanswered = ({ node }: Call): void =>
    void unanswered.set(node, (unanswered.get(node) ?? 0) + 1);
  const failed = new Map<string, FailedRead>();
  const unresponsiveSince = new Map<string, number>();

  /**
   * The endpoints to try, the current one first. Recently unresponsive ones are skipped. If that leaves none, the
   * current one is tried.
   */
  function candidates(): string[] {
    const order = [used, ...endpoints.filter((endpoint) => endpoint !== used)];
    const responsive = order.filter((endpoint) => !wasUnresponsive(endpoint));
    return responsive.length === 0 ? [used] : responsive;
  }

  function wasUnresponsive(endpoint: string): boolean {
    return clock.now() - (unresponsiveSince.get(endpoint) ?? -Infinity) < SKIP_UNRESPONSIVE_MS;
  }

  async function sendTo<T>(
    endpoint: string,
    call: Call,
    schema: z.ZodType<T>,
    callOptions?: CallOptions,
  ): Promise<T> {
    try {
      const data = await send(endpoint, call, schema, callOptions);
      unresponsiveSince.delete(endpoint);
      return data;
    } catch (error) {
      if (error instanceof WithheldError) throw error;
      // A timeout that the node behind the endpoint may have caused doesn't count against the endpoint.
      if (isNetworkFailure(error) && !nodeMayHang(call, error)) unresponsiveSince.set(endpoint, clock.now());
      throw error;
    }
  }

  async function read<T>(call: Call, schema: z.ZodType<T>, callOptions?: CallOptions): Promise<T> {
    const key = `${call.path} ${JSON.stringify(call.params)}`;
    const sentAt = clock.now();
    try {
      const data = await readFromAny(call, schema, callOptions).catch((error: unknown) => {
        const isQuick = clock.now() - sentAt < REPEAT_WITHIN_MS;
        if (!isQuick || !isInconclusiveResponse(error)) throw error;
        return readFromAny(call, schema, callOptions);
      });
      failed.delete(key);
      return data;
    } catch (error) {
      if (isPeerFailure(error)) countUnanswered(call);
      if (error instanceof RequestError) failed.set(key, { call, error });
      throw error;
    }
  }

  async function readFromAny<T>(call: Call, schema: z.ZodType<T>, callOptions?: CallOptions): Promise<T> {
    const failures: RequestError[] = [];
    const tryEndpoint = async (endpoint: string): Promise<{ data: T } | { refusal: unknown }> => {
      try {
        return { data: await sendTo(endpoint, call, schema, callOptions) };
      } catch (error) {
        if (error instanceof WithheldError) return { refusal: error };
        // A node that has just booted may not know the address of another one yet.
        if (!isNetworkFailure(error) && !isUnknownNode(error) && !isGatewayError(error))
          return { refusal: error };
        failures.push(error);
        throw error;
      }
    };
    const left = callOptions?.via === undefined ? candidates() : [callOptions.via];
    while (left.length > 0) {
      const mayHang = failures.some((error) => nodeMayHang(call, error));
      if (mayHang && callOptions?.isCostly === true) break;
      // A hung node would cost the full timeout at each endpoint, so all others are tried concurrently.
      const next = left.splice(0, mayHang ? left.length : 1);
      const answer = await Promise.any(next.map(tryEndpoint)).catch(() => null);
      if (answer === null) continue;
      if ('data' in answer) return answer.data;
      throw answer.refusal;
    }
    if (failures.some(isNetworkFailure)) countUnanswered(call);
    throw failures.find(isUnknownNode) ?? failures.find(isGatewayError) ?? combined(cluster, call, failures);
  }

  function write<T>(call: Call, schema: z.ZodType<T>, callOptions?: CallOptions): Promise<T> {
    return sendTo(callOptions?.via ?? used, call, schema, callOptions);
  }

  return {
    use(endpoint) {
      if (!endpoints.includes(endpoint))
        throw new Error(`${endpoint} is not an endpoint${clusterSuffix(cluster)}`);
      used = endpoint;
      unresponsiveSince.delete(endpoint);
    },
    current: () => used,
    recentlyUnresponsive: (endpoint) => wasUnresponsive(endpoint) && !endpoints.every(wasUnresponsive),
    unansweredReads: () => new Map(unanswered),
    failedReads: () => [...failed.values()],
    sendTo,
    read,
    write,
  };
}

/** A read without any response has been tried through all endpoints already, and a proxy's error would recur. */
function isInconclusiveResponse(error: unknown): boolean {
  return isInconclusiveRead(error) && (error.status === 500 || isPeerFailure(error));
}

/** Whether the node behind the endpoint may have caused the timeout. That is possible if the request was sent. */
function nodeMayHang({ node }: Call, { failure, outcome, status }: RequestError): boolean {
  return node !== null && (failure === 'timeout' || status === 504) && outcome === 'unknown';
}

/** Returns a single failure as it is, and several as one sentence, with each endpoint's reason. */
function combined(cluster: string, call: Call, failures: readonly RequestError[]): RequestError {
  const [only, second] = failures;
  if (only === undefined) throw new Error(`no endpoint${clusterSuffix(cluster)} was asked`);
  if (second === undefined) return only;
  const reasons = failures.map(({ message }) => message.slice(message.indexOf(': ', call.what.length) + 2));
  return new RequestError(
    `${call.what}: no endpoint${clusterSuffix(cluster)} responds — ${reasons.join('; ')}`,
    {
      failure: only.failure,
      isRead: only.isRead,
      outcome: failures.every((failure) => failure.outcome === 'not-sent') ? 'not-sent' : 'unknown',
      hint: only.hint,
      cause: failures,
    },
  );
}
