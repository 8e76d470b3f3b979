/** Binds the lab's sockets with readable error messages, and closes them immediately with all their connections. */

import type { AddressInfo, Server, Socket } from 'node:net';
import { errnoOf, FailedError, messageOf } from '../../util/errors.ts';

/** A TCP server (net, http or https) that tracks its connections, so that it can simulate a host losing power. */
export interface TcpListener {
  /** The actual port, which differs from the requested one only if that was 0. */
  readonly port: number;
  /** Destroys all connections, but keeps listening. */
  readonly dropConnections: () => void;
  /** Stops listening and destroys all connections. The port is free as soon as this returns. */
  readonly close: () => void;
}

/**
 * Binds `server` to `host:port`. `what` names the server in errors. Throws FailedError if the port is in use or not
 * permitted.
 */
export async function listenTcp(
  server: Server,
  host: string,
  port: number,
  what: string,
): Promise<TcpListener> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    // A client may disconnect at any time; without a listener, this error would end the process.
    socket.on('error', () => socket.destroy());
  });
  await new Promise<void>((resolve, reject) => {
    server.on('error', (error) => reject(bindError(error, host, port, what)));
    server.listen({ host, port, exclusive: true }, resolve);
  });
  const dropConnections = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  return {
    port: portOf(server.address(), port),
    dropConnections,
    close: () => {
      server.close();
      dropConnections();
    },
  };
}

/** The port of a bound socket's address; `fallback` for sockets without one. */
function portOf(address: AddressInfo | string | null, fallback: number): number {
  return address !== null && typeof address === 'object' ? address.port : fallback;
}

/** The FailedError for a failed attempt to bind `what` to `host:port`. */
export function bindError(error: unknown, host: string, port: number, what: string): FailedError {
  const code = errnoOf(error);
  const why =
    code === 'EADDRINUSE'
      ? 'another process uses that port'
      : code === 'EACCES'
        ? 'ports below 1024 need root'
        : messageOf(error);
  return new FailedError(`${what} cannot listen on ${host}:${port}: ${why}`, {
    hint: 'stop the other process, or give a lab in another folder other ports: `proxwarden lab up --inventory lab2 --port-base 20000`',
    cause: error,
  });
}

/**
 * Calls `apply` once per burst of `request()` calls, and never concurrently, so that opening and closing a port cannot
 * race. `idle()` resolves when no work is pending.
 */
export function serialised(apply: () => Promise<void>): { request(): void; idle(): Promise<void> } {
  let wanted = false;
  let work: Promise<void> | null = null;
  const loop = async (): Promise<void> => {
    try {
      while (wanted) {
        wanted = false;
        await apply();
      }
    } finally {
      work = null;
    }
  };
  return {
    request: () => {
      wanted = true;
      work ??= loop();
    },
    idle: () => work ?? Promise.resolve(),
  };
}
