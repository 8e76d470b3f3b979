/**
 * The parts of undici that the product imports. undici's index.js also loads fetch, WebSockets and mocks, and makes
 * Node load its built-in copy.
 */
import send from 'undici/lib/api/api-request.js';
import buildConnector from 'undici/lib/core/connect.js';
import Agent from 'undici/lib/dispatcher/agent.js';
import Dispatcher from 'undici/lib/dispatcher/dispatcher.js';
import Pool from 'undici/lib/dispatcher/pool.js';
import { getGlobalDispatcher } from 'undici/lib/global.js';

export { Agent, buildConnector, Dispatcher, Pool };

/** Like undici's own `request`, for an address with its path and query. */
export function request(
  url: string,
  options: Partial<Dispatcher.RequestOptions> & { readonly dispatcher?: Dispatcher },
): Promise<Dispatcher.ResponseData> {
  const { origin, pathname, search } = new URL(url);
  return send.call(options.dispatcher ?? getGlobalDispatcher(), {
    method: 'GET',
    ...options,
    origin,
    path: `${pathname}${search}`,
  });
}
