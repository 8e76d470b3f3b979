/** One HTTP request and its response. It records exactly when the request is about to be written to a connected socket. */

import type { Dispatcher } from 'undici';
import { MAX_RESPONSE_MIB } from '../../util/read-body.ts';

type Headers = Readonly<Record<string, string | string[] | undefined>>;

export interface RawResponse {
  readonly status: number;
  readonly reason: string;
  readonly headers: Headers;
  /** null: it was larger than the limit. */
  readonly body: string | null;
}

/** A request that stays open although its caller has given up. */
export interface LateResponse {
  /** Null: it has ended without a response. */
  readonly status: Promise<number | null>;
  readonly abort: (reason: Error) => void;
}

/** A handler for undici's `dispatch`. Its `request` would cost a stream and a signal for each call. */
export class Exchange implements Dispatcher.DispatchHandler {
  readonly response: Promise<RawResponse>;
  readonly #request: Dispatcher.DispatchOptions;
  readonly #chunks: Buffer[] = [];
  #resolve: (response: RawResponse) => void = () => undefined;
  #reject: (error: unknown) => void = () => undefined;
  #controller: Dispatcher.DispatchController | null = null;
  #aborted: Error | null = null;
  #head: Omit<RawResponse, 'body'> = { status: 0, reason: '', headers: {} };
  #bytes = 0;
  #hasEnded = false;

  constructor(request: Dispatcher.DispatchOptions) {
    this.#request = request;
    this.response = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  /** False: nothing has been written, and after `abort` nothing will be. */
  get mayBeSent(): boolean {
    return this.#controller !== null;
  }

  send(dispatcher: Promise<Dispatcher>): void {
    dispatcher.then((ready) => ready.dispatch(this.#request, this)).catch(this.#reject);
  }

  /** Rejects `response` immediately, even while the connection is still being opened. */
  abort(reason: Error): void {
    this.#aborted = reason;
    this.#reject(reason);
    this.#controller?.abort(reason);
  }

  /** Like `abort`, but a request that was sent stays open if there is someone to take it over. */
  giveUp(reason: Error, takeOver?: (late: LateResponse) => void): void {
    if (takeOver === undefined || !this.mayBeSent || this.#hasEnded) return this.abort(reason);
    this.#reject(reason);
    const status = new Promise<number | null>((resolve) => {
      this.#resolve = (response) => resolve(response.status);
      this.#reject = () => resolve(null);
    });
    takeOver({ status, abort: (why) => this.abort(why) });
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    if (this.#aborted !== null) return controller.abort(this.#aborted);
    // undici may repeat a request of a pipelined connection that broke. That is safe only for a read.
    if (this.mayBeSent && this.#request.method !== 'GET')
      return controller.abort(new Error('connection lost'));
    this.#controller = controller;
  }

  onResponseStart(_controller: unknown, status: number, headers: Headers, reason = ''): void {
    this.#head = { status, reason, headers };
  }

  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    this.#bytes += chunk.length;
    if (this.#bytes <= MAX_RESPONSE_MIB * 1024 ** 2) return void this.#chunks.push(chunk);
    this.#end(null);
    controller.abort(new Error('the response is too large'));
  }

  onResponseEnd(): void {
    this.#end(Buffer.concat(this.#chunks).toString('utf8'));
  }

  onResponseError(_controller: unknown, error: Error): void {
    this.#reject(error);
  }

  #end(body: string | null): void {
    const { status, reason, headers } = this.#head;
    this.#hasEnded = true;
    this.#resolve({ status, reason, headers, body });
  }
}
