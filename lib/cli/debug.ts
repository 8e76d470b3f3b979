/** `--debug`: traces what a command does outside the program. API calls and child processes trace themselves. */

import type { Dispatcher } from 'undici';
import type { Runtime } from '../model/runtime.ts';
import { forwardingHandler } from '../system/forward-handler.ts';
import { beginTrace, traced, withTracer } from '../util/trace.ts';
import { formatStamp } from '../util/units.ts';
import type { Invocation } from './command.ts';

export function withDebug<T>(invocation: Invocation, work: (traced: Invocation) => Promise<T>): Promise<T> {
  const { io, runtime } = invocation;
  const { clock } = runtime;
  const print = (text: string): void =>
    io.err(
      io.json === true
        ? JSON.stringify({ at: clock.now(), kind: 'note', level: 'debug', container: null, text })
        : `${formatStamp(clock.now())} debug: ${text}`,
    );
  return withTracer({ clock, print }, () => work({ ...invocation, runtime: tracedRuntime(runtime) }));
}

function tracedRuntime(runtime: Runtime): Runtime {
  return {
    ...runtime,
    dispatcher: async (...args) => (await runtime.dispatcher(...args)).compose(traceRequests),
    httpDispatcher: async (saved) => (await runtime.httpDispatcher(saved)).compose(traceRequests),
    certificate: (endpoint, ...rest) =>
      traced(`certificate of ${endpoint}`, runtime.certificate(endpoint, ...rest), ({ subject }) => subject),
    probe: (spec, ...rest) =>
      traced(`check ${spec.label}`, runtime.probe(spec, ...rest), ({ ok, reason }) =>
        ok ? 'passed' : `failed, ${reason}`,
      ),
    mail: (request, ...rest) =>
      traced(`mail through ${request.server.host}`, runtime.mail(request, ...rest), () => 'sent'),
    detach: (...args) => traced('background process', runtime.detach(...args), () => 'started'),
    shell: (request) =>
      traced(`root shell on ${request.node} (${request.order.kind})`, runtime.shell(request), (result) =>
        result.kind === 'ended'
          ? `exit ${result.exitCode}`
          : result.kind === 'begun'
            ? 'started'
            : result.why,
      ),
    console: (request) => traced(`console of ${request.node}`, runtime.console(request), () => 'done'),
  };
}

/** Omits the path, which is the secret of a webhook, a heartbeat or an ntfy topic. */
const traceRequests: Dispatcher.DispatcherComposeInterceptor = (dispatch) => (request, handler) => {
  if (request.path.startsWith('/api2/json/')) return dispatch(request, handler);
  const end = beginTrace(`${request.method} ${String(request.origin)}`);
  let hasResponded = false;
  return dispatch(
    request,
    forwardingHandler(handler, {
      onResponseStart(controller, status, ...rest) {
        hasResponded = true;
        end(String(status));
        handler.onResponseStart?.(controller, status, ...rest);
      },
      onResponseError(controller, error) {
        if (!hasResponded) end(error.message);
        handler.onResponseError?.(controller, error);
      },
    }),
  );
};
