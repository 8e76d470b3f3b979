/** Opens real sockets for the services of the lab's running guests, so that health checks use real connections. */

import { createSocket } from 'node:dgram';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createTcpServer, isIPv6 } from 'node:net';
import * as dnsPacket from 'dns-packet';
import { FailedError } from '../../util/errors.ts';
import type { ServiceSpec } from '../spec.ts';
import type { LabControl, RunningCopy } from '../types.ts';
import { bindError, listenTcp, serialised } from './listen.ts';

/** The lab's name server returns this address for every query. */
const DNS_ANSWER = '10.0.0.1';

export interface LabServices {
  /** Resolves when the sockets match the running copies. */
  settled(): Promise<void>;
  close(): Promise<void>;
}

interface Wanted {
  /** The copy that provides the service. Another copy of the same guest needs a new socket. */
  readonly owner: string;
  readonly copy: RunningCopy;
  readonly service: ServiceSpec;
}

interface Closable {
  readonly close: () => void;
  /** Makes the socket accept data but never respond, like an unassigned address. */
  readonly hush?: () => void;
}

interface Open extends Closable {
  readonly owner: string;
}

/**
 * Opens a socket for each working service of each running copy, and keeps the sockets in sync with the lab. If two
 * copies claim the same address, the first gets it; the lab's checker reports that violation, so it is not an error
 * here. Throws FailedError if a port is in use at startup. Later port conflicts are reported, and retried at the next
 * change.
 */
export async function startServices(options: {
  readonly lab: LabControl;
  readonly onProblem?: (sentence: string) => void;
}): Promise<LabServices> {
  const open = new Map<string, Open>();
  let starting = true;
  let closed = false;

  async function apply(): Promise<void> {
    const wanted = closed ? new Map<string, Wanted>() : wantedOf(options.lab);
    // Sockets are closed first, because a service that moves to another copy needs its port.
    for (const [address, service] of open) {
      if (wanted.get(address)?.owner === service.owner) continue;
      if (service.hush !== undefined && !closed && !hasKernel(options.lab, address)) {
        service.hush();
        open.set(address, { ...service, owner: NOBODY });
        continue;
      }
      service.close();
      open.delete(address);
    }
    for (const [address, { owner, copy, service }] of wanted) {
      if (open.has(address)) continue;
      try {
        open.set(address, { owner, ...(await openService(copy, service)) });
      } catch (error) {
        if (starting || !(error instanceof FailedError)) throw error;
        options.onProblem?.(error.message);
      }
    }
  }

  const closeAll = async (): Promise<void> => {
    closed = true;
    sync.request();
    await sync.idle();
  };
  const sync = serialised(apply);
  sync.request();
  try {
    await sync.idle();
  } catch (error) {
    await closeAll();
    throw error;
  }
  starting = false;
  options.lab.onChange(() => sync.request());
  sync.request();
  await sync.idle();
  return { settled: () => sync.idle(), close: closeAll };
}

/** Starts a canary server that always accepts connections, as a NAS would. Throws FailedError if the port is in use. */
export async function startNas(port: number, host = '127.0.0.1'): Promise<{ close(): Promise<void> }> {
  const listener = await listenTcp(
    createTcpServer((socket) => socket.resume()),
    host,
    port,
    "the NAS's port",
  );
  return { close: async () => listener.close() };
}

const NOBODY = 'nobody';

/**
 * Whether a running copy has the address. A running copy refuses connections to a stopped service; a stopped or
 * powered-off copy does not respond.
 */
function hasKernel(lab: LabControl, address: string): boolean {
  return lab.running().some((copy) => copy.services.some((service) => addressOf(service) === address));
}

function addressOf({ kind, host, port }: ServiceSpec): string {
  return `${kind === 'dns' ? 'udp' : 'tcp'} ${host}:${port}`;
}

function wantedOf(lab: LabControl): Map<string, Wanted> {
  const wanted = new Map<string, Wanted>();
  for (const copy of lab.running()) {
    for (const service of copy.services) {
      const address = addressOf(service);
      if (!service.up || wanted.has(address)) continue;
      wanted.set(address, { owner: `${copy.node}/${copy.vmid}`, copy, service });
    }
  }
  return wanted;
}

async function openService(copy: RunningCopy, service: ServiceSpec): Promise<Closable> {
  const what = `the ${service.kind} service of ${copy.hostname} (${copy.vmid} on ${copy.node})`;
  switch (service.kind) {
    case 'tcp':
      return listenTcp(
        createTcpServer((socket) => {
          socket.resume();
          socket.write(`${copy.hostname} ${copy.vmid}\n`);
        }),
        service.host,
        service.port,
        what,
      );
    case 'http':
      return listenTcp(
        createHttpServer((request, response) => {
          // The unread body of a POST is dropped with the connection.
          response.writeHead(200, { 'Content-Type': 'text/plain; charset=utf-8', Connection: 'close' });
          response.end(request.method === 'HEAD' ? '' : (service.body ?? `${copy.hostname} ${copy.vmid}\n`));
        }),
        service.host,
        service.port,
        what,
      );
    case 'dns':
      return listenDns(service.host, service.port, what);
    default:
      return service.kind satisfies never;
  }
}

async function listenDns(host: string, port: number, what: string): Promise<Closable> {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
  socket.on('message', (message, from) => {
    const answer = dnsAnswer(message);
    // Ignore the error if the client has already disconnected.
    if (answer !== null) socket.send(answer, from.port, from.address, () => undefined);
  });
  await new Promise<void>((resolve, reject) => {
    socket.on('error', (error) => reject(bindError(error, host, port, what)));
    socket.bind({ address: host, port, exclusive: true }, resolve);
  });
  return { close: () => void socket.close(), hush: () => void socket.removeAllListeners('message') };
}

/**
 * The response to a DNS message, or null if the message is not a query (a real name server does not respond either).
 */
function dnsAnswer(message: Buffer): Buffer | null {
  let query: dnsPacket.DecodedPacket;
  try {
    query = dnsPacket.decode(message);
  } catch {
    return null;
  }
  if (query.type !== 'query') return null;
  const questions = query.questions ?? [];
  return dnsPacket.encode({
    type: 'response',
    id: query.id ?? 0,
    flags: dnsPacket.RECURSION_DESIRED | dnsPacket.RECURSION_AVAILABLE,
    questions,
    answers: questions
      .filter((question) => question.type === 'A')
      .map((question) => ({ type: 'A', name: question.name, ttl: 60, data: DNS_ANSWER })),
  });
}
