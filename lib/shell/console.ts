/**
 * Runs a script in a node's console, the *Shell* of Proxmox's web interface. Unlike a first SSH login, this sends root's
 * password only to a server whose certificate was verified.
 */

import { WebSocket } from 'undici';
import * as z from 'zod';
import type { ConsoleRequest, Runtime } from '../model/runtime.ts';
import { createLogin } from '../pve/http/login.ts';
import { createTransport, type Transport } from '../pve/http/transport.ts';
import { integer } from '../pve/replies/scalars.ts';
import { DeadlineError, withDeadline } from '../util/clock.ts';
import { PveError } from '../util/errors.ts';
import { registerSecret } from '../util/redact.ts';
import { plainText } from '../util/text.ts';
import { formatDuration } from '../util/units.ts';

const ROOT = 'root@pam';
const TIMEOUT_MS = 30_000;
const OUTPUT_MAX = 65_536;
const TerminalReply = z.object({ port: integer, ticket: z.string() });

/** Returns the script's output. Throws PveError. */
export async function runInConsole(
  { cluster, endpoint, tls, password, node, script, signal }: ConsoleRequest,
  runtime: Pick<Runtime, 'clock' | 'dispatcher'>,
): Promise<string> {
  const { clock } = runtime;
  const dispatcher = await runtime.dispatcher(endpoint, tls);
  const options = { cluster, tls, clock, who: ROOT, timeoutMs: TIMEOUT_MS };
  const transport = createTransport({ ...options, runtime: { clock, dispatcher: async () => dispatcher } });
  // The WebSocket needs the cookie that the login adds to a call.
  let headers: Readonly<Record<string, string>> = {};
  const send: Transport['send'] = (to, call, schema, sent) => {
    headers = sent?.headers ?? {};
    return transport.send(to, call, schema, sent);
  };
  const login = createLogin(
    { kind: 'password', user: ROOT, password },
    { ...options, transport: { ...transport, send } },
  );
  const [what, path] = [`the console of ${node}`, `/nodes/${encodeURIComponent(node)}`];
  let socket: WebSocket | undefined;
  try {
    const call = { method: 'POST', path: `${path}/termproxy`, what, node } as const;
    const { port, ticket } = await login.send(endpoint, call, TerminalReply, { signal });
    registerSecret(ticket);
    const url = new URL(`/api2/json${path}/vncwebsocket`, endpoint);
    url.search = new URLSearchParams({ port: String(port), vncticket: ticket }).toString();
    socket = new WebSocket(url, { protocols: 'binary', headers, dispatcher });
    const entered = enterScript(socket, ticket, script);
    const result = await withDeadline(clock, TIMEOUT_MS, signal, () => entered);
    if (result?.exitCode === 0) return result.output;
    const why =
      result === null
        ? 'the connection was closed'
        : plainText(result.output, 300) || `exit ${result.exitCode}`;
    throw new PveError(`${what}: ${why}`, { outcome: 'unknown' });
  } catch (error) {
    if (!(error instanceof DeadlineError)) throw error;
    throw new PveError(`${what}: no response within ${formatDuration(TIMEOUT_MS)}`, { outcome: 'unknown' });
  } finally {
    socket?.close(1000);
    login.close();
    await transport.close();
  }
}

/** Null: the connection ended before the script did. */
function enterScript(
  socket: WebSocket,
  ticket: string,
  script: string,
): Promise<{ output: string; exitCode: number } | null> {
  // Encoded, the line works in any login shell, and its echo contains no marker.
  const marked = Buffer.from(`echo proxwarden: begun\n(\n${script}\n)\necho proxwarden: ended $?\n`);
  // The shell ends with the connection. After an `exit`, the proxy would discard its last output.
  const line = ` echo ${marked.toString('base64')} | base64 -d | sh\n`;
  let screen = '';
  socket.binaryType = 'arraybuffer';
  return new Promise((resolve) => {
    socket.addEventListener('open', () => socket.send(`${ROOT}:${ticket}\n`));
    socket.addEventListener('close', () => resolve(null));
    socket.addEventListener('message', ({ data }: { data: string | ArrayBuffer }) => {
      const before = screen.length;
      screen = (screen + (typeof data === 'string' ? data : Buffer.from(data).toString())).slice(-OUTPUT_MAX);
      // `login` discards what is entered before its first output, which follows the proxy's `OK`.
      if (before <= 'OK'.length && screen.length > 'OK'.length) socket.send(`0:${line.length}:${line}`);
      const [, output, code] = /proxwarden: begun([^]*)proxwarden: ended (\d+)\s/.exec(screen) ?? [];
      if (output !== undefined)
        resolve({ output: output.replaceAll('\r', '').trim(), exitCode: Number(code) });
    });
  });
}
