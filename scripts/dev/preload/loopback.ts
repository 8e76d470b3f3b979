/**
 * Confines tests to loopback, which includes the machine's own addresses. Other connections, datagrams and DNS lookups
 * are refused and recorded in $PROXWARDEN_BEYOND, which makes test.ts fail. Programs other than Node (ping, ssh) are
 * not monitored.
 */

import childProcess from 'node:child_process';
import dgram from 'node:dgram';
import dns from 'node:dns';
import { appendFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import { networkInterfaces } from 'node:os';
import { around } from './around.ts';

const { PROXWARDEN_BEYOND: report } = process.env;
/** Comma-separated addresses and names to treat as external, so that this file's own test can stay on loopback. */
const also = (process.env['PROXWARDEN_BEYOND_ALSO'] ?? '').split(',');

const LOOPBACK = new net.BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8, 'ipv4');
LOOPBACK.addAddress('::1', 'ipv6');
// Addresses that the system treats as loopback for a connection.
LOOPBACK.addAddress('0.0.0.0', 'ipv4');
LOOPBACK.addAddress('::', 'ipv6');
for (const own of Object.values(networkInterfaces()).flat())
  if (own !== undefined) LOOPBACK.addAddress(own.address, own.family === 'IPv6' ? 'ipv6' : 'ipv4');

function isBeyond(address: string): boolean {
  const family = net.isIP(address);
  return family !== 0 && (also.includes(address) || !LOOPBACK.check(address, family === 6 ? 'ipv6' : 'ipv4'));
}

/** Records the attempt, and returns the error that a machine without a network would give. */
function refused(what: string, where: string): Error {
  const line = `${what} ${where} (${process.argv.slice(1, 4).join(' ')})`;
  if (report !== undefined) appendFileSync(report, `${line.replaceAll(/\s+/g, ' ')}\n`);
  return Object.assign(new Error(`${what} ${where}: tests stay on loopback`), {
    code: what === 'look-up of' ? 'ENOTFOUND' : 'ENETUNREACH',
  });
}

function hostOf(args: readonly unknown[]): unknown {
  // net.connect and tls.connect pass their arguments on as a list.
  const first: unknown = Array.isArray(args[0]) ? args[0][0] : args[0];
  return typeof first === 'object' && first !== null ? Reflect.get(first, 'host') : args[1];
}

function watchSockets(): void {
  around(net.Socket.prototype, 'connect', (connect, args, socket) => {
    if (!(socket instanceof net.Socket)) return connect();
    const host = hostOf(args);
    if (typeof host === 'string' && isBeyond(host)) {
      const error = refused('connection to', host);
      // Fail as a real connection does: after the caller has attached its listeners, with its writes still queued.
      Reflect.set(socket, 'connecting', true);
      setImmediate(() => socket.destroy(error));
      return socket;
    }
    // The host is a name, or the caller has its own lookup function.
    socket.prependListener('lookup', (_error, address) => {
      if (typeof address === 'string' && isBeyond(address)) socket.destroy(refused('connection to', address));
    });
    return connect();
  });
  for (const name of ['send', 'connect'])
    around(dgram.Socket.prototype, name, (call, args) => {
      const address = args.filter((arg) => typeof arg === 'string').find(isBeyond);
      if (address !== undefined) throw refused('datagram to', address);
      return call();
    });
}

/** The error for a name that must not be resolved; null: resolving it needs no external query. */
function unasked(name: unknown): Error | null {
  if (typeof name !== 'string') return null;
  if (also.includes(name)) return refused('look-up of', name);
  if (name === '' || name === 'localhost' || net.isIP(name) !== 0) return null;
  // Names under .invalid never exist (RFC 6761), but the name servers would still be queried.
  if (/\.invalid\.?$/i.test(name))
    return Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' });
  return refused('look-up of', name);
}

function watchNames(): void {
  // getent would ask the machine's name servers. Without it, ProxWarden uses the function below.
  const { execFile } = childProcess;
  const withoutGetent = new Proxy(execFile, {
    apply: (call, self, [file, ...rest]: unknown[]): unknown =>
      Reflect.apply(call, self, [file === '/usr/bin/getent' ? '/nonexistent/getent' : file, ...rest]),
  });
  Reflect.set(childProcess, 'execFile', withoutGetent);
  around(dns, 'lookup', (lookUp, args) => {
    const error = unasked(args[0]);
    const callback = args.at(-1);
    if (error === null || typeof callback !== 'function') return lookUp();
    return process.nextTick(callback, error);
  });
  around(dns.promises, 'lookup', async (lookUp, args) => {
    const error = unasked(args[0]);
    if (error !== null) throw error;
    return lookUp();
  });
  // A resolver queries the machine's name servers, unless others were set.
  for (const { Resolver } of [dns, dns.promises])
    for (const method of Object.getOwnPropertyNames(Resolver.prototype).filter((each) =>
      each.startsWith('re'),
    ))
      around(Resolver.prototype, method, (ask, _args, self) => {
        const servers = self instanceof Resolver ? self.getServers() : [];
        const server = servers.find((each) => isBeyond(each.replace(/^\[(.+)\].*$|:\d+$/, '$1')));
        if (server !== undefined) throw refused('question to', server);
        return ask();
      });
}

if (report !== undefined) {
  watchSockets();
  watchNames();
  syncBuiltinESMExports();
}
