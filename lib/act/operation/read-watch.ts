/** Notices stale and failed reads during one try of an operator's request, and whether the request still stands. */

import {
  isStaleOrBlind,
  responseFrom,
  stepAgainstResponse,
  whyRequestIsVoid,
  type StandingRequest,
} from '../../decide/proof/failed-reads.ts';
import { failOverIfFailed } from '../../decide/remedies/lost-node.ts';
import { nodeKey } from '../../model/cluster/node-key.ts';
import type { Observation } from '../../model/cluster/observation.ts';
import type { Target } from '../../model/inventory/inventory.ts';
import { startingGuests } from '../../model/phase.ts';
import { proxwarden } from '../../model/steps/actions.ts';
import { isInconclusiveRead } from '../../pve/http/failure.ts';
import { advice, type Advice } from '../../util/advice.ts';
import { BlockedError } from '../../util/errors.ts';
import { formatDuration, MINUTE_MS } from '../../util/units.ts';
import { waitingFor } from '../../util/waits.ts';
import type { ActContext } from './context.ts';

/** The remaining nodes are slow just when one has failed, so a confirmed failover repeats its reads for this long. */
export const REPEAT_LIMIT_MS = 30 * MINUTE_MS;
const REPEAT_DELAY_MS = 2_000;

/** Ends a request, however slow the reads are. */
export class RequestEndedError extends BlockedError {}

/** Something responds at an address of the failed node's guest. Every request ends so while that lasts. */
export class AddressInUseError extends RequestEndedError {}

/** No evidence forbids the start, but some is missing or stale. `ofCopy`: it concerns only the copy and its node. */
export class MissingEvidenceError extends BlockedError {
  readonly ofCopy: boolean;
  constructor(message: string, ofCopy = false, hint?: Advice | null) {
    super(message, { hint });
    this.ofCopy = ofCopy;
  }
}

export class ReadWatch<Context extends ActContext> {
  /** The context for the watched work. */
  readonly context: Context;
  readonly #unansweredBefore: ReadonlyMap<string, ReadonlyMap<string | null, number>>;
  readonly #errorsBefore: readonly Error[];
  readonly #observations: Observation[] = [];
  #isStaleOrBlind = false;

  constructor(outer: Context) {
    const onObserved: ActContext['onObserved'] = (observation, guests) => {
      outer.onObserved?.(observation, guests);
      this.#observations.push(observation);
      this.#isStaleOrBlind = isStaleOrBlind(
        observation,
        guests,
        outer.state.read(),
        outer.runtime.clock.now(),
      );
    };
    this.context = { ...outer, onObserved };
    this.#errorsBefore = this.#errors();
    this.#unansweredBefore = new Map(
      [...outer.apis].map(([cluster, api]) => [cluster, api.unansweredReads()]),
    );
  }

  /** Whether repeated reads could show more. Concurrent operations share their clients, and so their failures. */
  get isIncomplete(): boolean {
    return this.isSlow || this.#errors().some((error) => !this.#errorsBefore.includes(error));
  }

  /** The error responses that prove nothing, of the reads that have not succeeded since. */
  #errors(): Error[] {
    return [...this.context.apis.values()]
      .flatMap((api) => api.failedReads().map(({ error }) => error))
      .filter((error) => isInconclusiveRead(error) && error.status === 500);
  }

  /** Whether a read was stale or got no response. */
  get isSlow(): boolean {
    return (
      this.#isStaleOrBlind ||
      [...this.context.apis].some(([cluster, api]) =>
        [...api.unansweredReads()].some(
          ([node, count]) =>
            count > (this.#unansweredBefore.get(cluster)?.get(node) ?? 0) && !this.#isOffline(cluster, node),
        ),
      )
    );
  }

  /** Such a node is not slow, and would not respond to a repeated read either. */
  #isOffline(cluster: string, node: string | null): boolean {
    const nodes = this.#observations.at(-1)?.clusters[cluster]?.nodes ?? [];
    const asked = nodes.filter(({ name }) => node === null || name === node);
    return asked.length > 0 && asked.every(({ online }) => !online);
  }

  /** The backups in the last observation. */
  get backups(): Observation['backups'] {
    return this.#observations.at(-1)?.backups ?? [];
  }

  /** Whether the last observation has a confirmation that the node is off. */
  showsConfirmation({ cluster, node }: Target): boolean {
    const fences = this.#observations.at(-1)?.clusters[cluster]?.fences ?? [];
    return fences.some((read) => read.node === node && read.driver === 'manual');
  }

  /** What has responded of that node or its originals; null: nothing. */
  responseFrom(node: Target): string | null {
    return this.#findResponse(responseFrom, node);
  }

  #findResponse<T>(describe: (...args: Parameters<typeof responseFrom>) => T | null, node: Target): T | null {
    const { inventory, state, operations } = this.context;
    const started = startingGuests(operations.running());
    const responses = this.#observations.map((observation) =>
      describe(node, { inventory, observation, state: state.read() }, started),
    );
    return responses.find((response) => response !== null) ?? null;
  }

  /** Throws RequestEndedError if the request is void, and deletes its confirmation, so that nothing else relies on it. */
  async assertStands(request: StandingRequest): Promise<void> {
    const { inventory, state } = this.context;
    const why = this.responseFrom(request) ?? whyRequestIsVoid(request, state.read());
    if (why === null) return;
    await deleteConfirmation(this.context, request);
    const unpause = state.read().paused === null ? '' : advice` and ${proxwarden('unpause')}`;
    const again = failOverIfFailed({ inventory, state: state.read(), target: request, since: request.since });
    const first = this.#findResponse(stepAgainstResponse, request);
    throw new (first === null ? RequestEndedError : AddressInUseError)(`the request is void because ${why}`, {
      hint: advice`${first === null ? '' : advice`${first}, then `}run ${proxwarden('status')}${unpause}${advice`; ${again}` ?? ''}`,
    });
  }
}

export async function deleteConfirmation({ state }: ActContext, { cluster, node }: Target): Promise<void> {
  await state.update((s) => void delete s.fenceConfirmed[nodeKey({ cluster, node })]);
}

/** Waits before the next try. The first time, it reports the obstacle. */
export function waitToRepeat(
  { reporter, runtime, signal }: ActContext,
  first: { readonly container: string | null; readonly obstacle: string; readonly limitMs: number } | null,
): Promise<void> {
  if (first !== null)
    reporter.report({
      kind: 'note',
      level: 'info',
      container: first.container,
      text: `the cluster responds slowly, so the reads are repeated for up to ${formatDuration(first.limitMs)} (${first.obstacle})`,
    });
  return waitingFor('the cluster to respond in time', runtime.clock.sleep(REPEAT_DELAY_MS, signal));
}

export function slowClusterError(
  obstacle: string,
  waitedMs: number,
  names: readonly string[],
): RequestEndedError {
  return new RequestEndedError(
    `the cluster has not responded in time for ${formatDuration(waitedMs)} (${obstacle})`,
    {
      hint: advice`check the load and the storages of the nodes, then run ${proxwarden('failover', names)}`,
    },
  );
}
