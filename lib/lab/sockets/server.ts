/** Real HTTPS sockets in front of the lab: one listener per node, like port 8006 of a real node. */

import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { createServer as createTcpServer, type Socket } from 'node:net';
import { FailedError, messageOf } from '../../util/errors.ts';
import { LabUnreachable, type LabControl, type LabResponse, type NodeStatus } from '../types.ts';
import { listenTcp, serialised, type TcpListener } from './listen.ts';

/** The largest body that a real API daemon accepts. */
const BODY_LIMIT_BYTES = 64 * 1024;
/** The first byte of a TLS handshake record. */
const TLS_HANDSHAKE = 0x16;

/**
 * `up`: responds. `silent`: accepts connections but never responds. `down`: refuses connections. `dead`: the node has
 * no power; because every loopback address is reachable, connections are accepted but get no response.
 */
type Mode = 'up' | 'silent' | 'down' | 'dead';

export interface LabServerOptions {
  readonly lab: LabControl;
  /** Port 0 selects an ephemeral port, which stays the same after the node fails and recovers. */
  readonly nodes: readonly { readonly name: string; readonly port: number; readonly host?: string }[];
  /** In PEM format. */
  readonly tls: { readonly cert: string; readonly key: string };
  /** Called with a message if a port cannot be reopened, or if the lab fails to handle a request. */
  readonly onProblem?: (sentence: string) => void;
}

export interface LabServer {
  /** Port by node name. */
  readonly ports: Readonly<Record<string, number>>;
  /** Resolves when the listeners match the nodes' state. */
  settled(): Promise<void>;
  close(): Promise<void>;
}

interface ApiNode {
  readonly name: string;
  readonly host: string;
  port: number;
  mode: Mode;
  listener: TcpListener | null;
}

/**
 * Starts one HTTPS listener per node on loopback. The port of a powered-off node does not respond, and then refuses
 * connections from power-on until the API is up. The port of a disconnected node accepts connections but never
 * responds. Throws FailedError if a port is in use.
 */
export async function startLabServer(options: LabServerOptions): Promise<LabServer> {
  const report = options.onProblem ?? (() => undefined);
  const nodes: ApiNode[] = [];
  let closed = false;

  async function open(node: ApiNode): Promise<void> {
    const https = createHttpsServer({ cert: options.tls.cert, key: options.tls.key }, (request, response) => {
      answer(options.lab, node, request, response, report).catch((error: unknown) => {
        // If the client disconnected while sending, readBody rejects and no response is needed.
        if (!request.destroyed) report(`${node.name}: ${messageOf(error)}`);
        request.socket.destroy();
      });
    });
    // A client that doesn't trust the certificate disconnects during the handshake.
    https.on('tlsClientError', (_error, socket) => socket.destroy());
    const plain = createHttpServer(redirect);
    const tcp = createTcpServer((socket) => {
      // Never close the connection, because that would show the client that the node is up.
      if (node.mode === 'silent' || node.mode === 'dead') socket.resume();
      else sortByFirstByte(socket, https, plain);
    });
    node.listener = await listenTcp(tcp, node.host, node.port, `the API of ${node.name}`);
    node.port = node.listener.port;
  }

  async function apply(): Promise<void> {
    if (closed) return;
    const status = new Map(options.lab.status().nodes.map((node) => [node.name, modeOf(node)]));
    for (const node of nodes) {
      const mode = status.get(node.name) ?? 'down';
      // The pending responses of a disconnected node are never sent. Connections that hung during the outage are closed
      // when it ends.
      if ((node.mode === 'silent' && mode === 'up') || (node.mode === 'dead') !== (mode === 'dead'))
        node.listener?.dropConnections();
      node.mode = mode;
      if (mode === 'down') {
        node.listener?.close();
        node.listener = null;
      }
    }
    for (const node of nodes) {
      if (node.mode === 'down' || node.listener !== null) continue;
      try {
        await open(node);
      } catch (error) {
        if (!(error instanceof FailedError)) throw error;
        report(error.message);
      }
    }
    // close() may have been called while a port was being opened.
    if (closed) closeAll();
  }

  function closeAll(): void {
    for (const node of nodes) {
      node.listener?.close();
      node.listener = null;
    }
  }

  const sync = serialised(apply);
  try {
    // Open the port even for a powered-off node, to learn the ephemeral port number and to report a port conflict at
    // startup.
    for (const { name, port, host = '127.0.0.1' } of options.nodes) {
      const node: ApiNode = { name, host, port, mode: 'up', listener: null };
      nodes.push(node);
      await open(node);
    }
  } catch (error) {
    closeAll();
    throw error;
  }
  options.lab.onChange(() => {
    if (!closed) sync.request();
  });
  sync.request();
  await sync.idle();
  return {
    ports: Object.fromEntries(nodes.map((node) => [node.name, node.port])),
    settled: () => sync.idle(),
    close: async () => {
      closed = true;
      await sync.idle();
      closeAll();
    },
  };
}

function modeOf(node: NodeStatus): Mode {
  if (node.power === 'off') return 'dead';
  if (node.network === 'cut' || (node.api && node.hung)) return 'silent';
  return node.api ? 'up' : 'down';
}

/** The port serves TLS. Plain HTTP gets a redirect, as on a real node. */
function sortByFirstByte(
  socket: Socket,
  https: { emit(event: 'connection', socket: Socket): boolean },
  plain: { emit(event: 'connection', socket: Socket): boolean },
): void {
  socket.once('data', (chunk: Buffer) => {
    socket.pause();
    socket.unshift(chunk);
    (chunk[0] === TLS_HANDSHAKE ? https : plain).emit('connection', socket);
    process.nextTick(() => socket.resume());
  });
}

async function answer(
  lab: LabControl,
  node: ApiNode,
  request: IncomingMessage,
  response: ServerResponse,
  report: (sentence: string) => void,
): Promise<void> {
  const body = await readBody(request);
  if (body === null)
    return send(response, { status: 501, statusText: 'for data too large', headers: {}, body: '' });
  let reply: LabResponse;
  try {
    reply = await lab.handle(node.name, {
      method: request.method ?? 'GET',
      path: request.url ?? '/',
      headers: plainHeaders(request),
      body,
    });
  } catch (error) {
    if (error instanceof LabUnreachable) {
      if (error.how !== 'timeout') request.socket.destroy();
      return;
    }
    report(`the lab failed at ${request.method} ${request.url} on ${node.name}: ${messageOf(error)}`);
    return send(response, { status: 500, statusText: messageOf(error), headers: {}, body: '' });
  }
  // The node was disconnected while handling the request, so the response is lost.
  if (node.mode === 'silent') return;
  send(response, reply);
}

/** The headers of every response from the real daemon. Headers that the lab sets take precedence. */
const COMMON_HEADERS = { 'Cache-Control': 'max-age=0', Pragma: 'no-cache', Server: 'pve-api-daemon/3.0' };

function send(response: ServerResponse, reply: LabResponse): void {
  for (const [name, value] of Object.entries({ ...COMMON_HEADERS, ...reply.headers })) {
    // The HTTP server sets lengths and connection headers itself.
    if (!/^(content-length|connection|transfer-encoding)$/i.test(name)) response.setHeader(name, value);
  }
  response.setHeader('Content-Length', Buffer.byteLength(reply.body));
  if (reply.status >= 400) response.setHeader('Connection', 'close');
  response.writeHead(reply.status, reasonPhrase(reply.statusText));
  response.end(reply.body);
}

function redirect(request: IncomingMessage, response: ServerResponse): void {
  send(response, {
    status: 301,
    statusText: 'Moved Permanently',
    headers: { Location: `https://${request.headers.host ?? '127.0.0.1'}${request.url ?? '/'}` },
    body: 'Moved Permanently',
  });
}

/** The request's body, or null if it is longer than the daemon accepts. */
async function readBody(request: IncomingMessage): Promise<string | null> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of request) {
    const part = Buffer.from(chunk);
    length += part.length;
    if (length > BODY_LIMIT_BYTES) return null;
    chunks.push(part);
  }
  return Buffer.concat(chunks).toString('utf8');
}

function plainHeaders(request: IncomingMessage): Record<string, string | undefined> {
  return Object.fromEntries(
    Object.entries(request.headers).map(([name, value]) => [
      name,
      Array.isArray(value) ? value.join(', ') : value,
    ]),
  );
}

/** Shortens a text to a valid reason phrase: one line of Latin-1. */
function reasonPhrase(text: string): string {
  return text.replaceAll(/[^\t\u0020-\u007E\u0080-\u00FF]+/g, ' ').trim();
}
