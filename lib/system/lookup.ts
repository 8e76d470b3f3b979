/**
 * Resolves host names. Node calls the system resolver in threads, only two at a time, and waits for them even when it
 * exits, so an unresponsive name server would delay every other name and the next run. Therefore names in /etc/hosts are
 * read from that file, others are resolved in a child process, and concurrent look-ups of a name share one request.
 */

import { execFile } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { lookup as lookupInThread, type LookupAddress } from 'node:dns';
import { readFile } from 'node:fs/promises';
import { isIP, type LookupFunction } from 'node:net';
import pLimit from 'p-limit';
import type { SavedAddress } from '../model/runtime.ts';
import { startTimer } from '../util/clock.ts';
import { findInHostsFile } from '../util/hosts-file.ts';
import { waitingFor } from '../util/waits.ts';

/** A mute name server takes 20 s to time out, and a connection has 3 s. */
const PATIENCE_MS = 1000;
const DISCARD_PORT = 9;
const GETENT = '/usr/bin/getent';
const GETENT_LIMIT_MS = 60_000;
/** The variables that the resolver reads. The others may contain secrets. */
const RESOLVER_VARIABLES = ['RES_OPTIONS', 'LOCALDOMAIN', 'HOSTALIASES'];

const limitProcesses = pLimit(32);
const pendingLookups = new Map<string, Promise<readonly LookupAddress[]>>();

/** The usable addresses of `name`. Rejects with the system's error (ENOTFOUND, EAI_AGAIN). It cannot be cancelled. */
export async function lookUpAddresses(name: string): Promise<readonly LookupAddress[]> {
  const family = isIP(name);
  if (family !== 0) return [{ address: name, family }];
  let pending = pendingLookups.get(name);
  if (pending === undefined) {
    pending = resolveName(name)
      .then(withRoute)
      .finally(() => pendingLookups.delete(name));
    pendingLookups.set(name, pending);
  }
  return pending;
}

/**
 * Omits the addresses that this host has no route to, unless none is left. Node abandons a slow connection for the next
 * address, and does not return to it when that one fails at once, as IPv6 does in many homes.
 */
async function withRoute(all: readonly LookupAddress[]): Promise<readonly LookupAddress[]> {
  if (new Set(all.map(({ family }) => family)).size < 2) return all;
  const routed = await Promise.all(all.map(hasRoute));
  return routed.includes(true) ? all.filter((_, index) => routed[index]) : all;
}

/** Connecting a UDP socket consults the routing table, and sends nothing. */
function hasRoute({ address, family }: LookupAddress): Promise<boolean> {
  const socket = createSocket(family === 6 ? 'udp6' : 'udp4');
  return new Promise<boolean>((resolve) => {
    socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
    socket.connect(DISCARD_PORT, address);
  }).finally(() => socket.close());
}

async function resolveName(name: string): Promise<readonly LookupAddress[]> {
  const known = findInHostsFile(await hostsFile(), name);
  if (known.length > 0) return known;
  return waitingFor(
    `the DNS lookup of ${name}`,
    limitProcesses(() => askResolver(name)),
    'cause',
  );
}

async function askResolver(name: string): Promise<readonly LookupAddress[]> {
  const startedAt = performance.now();
  const found = await runGetent(name);
  if (found.length > 0) return found;
  if (performance.now() - startedAt > PATIENCE_MS)
    throw Object.assign(new Error(`getaddrinfo EAI_AGAIN ${name}`), { code: 'EAI_AGAIN' });
  // getent names no cause, and may be missing. After so quick a failure, the thread is unlikely to block.
  return new Promise((resolve, reject) => {
    lookupInThread(name, { all: true }, (error, addresses) =>
      error === null ? resolve(addresses) : reject(error),
    );
  });
}

/** Empty if it fails. */
function runGetent(name: string): Promise<LookupAddress[]> {
  const env = Object.fromEntries(RESOLVER_VARIABLES.map((key) => [key, process.env[key]]));
  return new Promise((resolve) => {
    const child = execFile(GETENT, ['ahosts', '--', name], { env }, (error, output) => {
      cancel();
      const words = error === null ? output.split('\n').map((line) => line.split(/\s/)[0] ?? '') : [];
      const found = [...new Set(words)].map((address) => ({ address, family: isIP(address) }));
      resolve(found.filter(({ family }) => family !== 0));
    });
    const cancel = startTimer(GETENT_LIMIT_MS, () => child.kill());
  });
}

/** Pass `saved` only if TLS verifies the server, since an old address may belong to somebody else by now. */
export function lookupWith(saved?: SavedAddress): LookupFunction {
  return socketLookup(
    (name) =>
      new Promise((resolve, reject) => {
        const useSaved = (): void => {
          const address = saved?.(name);
          if (address !== undefined) resolve([{ address, family: isIP(address) }]);
        };
        const lookup = lookUpAddresses(name).finally(startTimer(PATIENCE_MS, useSaved));
        lookup.then(resolve, (error: Error) => {
          useSaved();
          reject(error);
        });
      }),
  );
}

async function hostsFile(): Promise<string> {
  try {
    return await readFile('/etc/hosts', 'utf8');
  } catch {
    // The hosts file may be missing; the system resolver is then used.
    return '';
  }
}

export interface AddressOptions {
  readonly lookup: LookupFunction;
  readonly autoSelectFamilyAttemptTimeout: number;
}

/**
 * The options of every connection. Node would give each address of a name, except the last, only 250 ms, which is less
 * than a round trip on a busy line. `limitMs`: the time for all addresses, if it may be below 3 s.
 */
export function addressOptions(lookup: LookupFunction, limitMs = Infinity): AddressOptions {
  return { lookup, autoSelectFamilyAttemptTimeout: Math.min(Math.max(Math.round(limitMs / 3), 250), 1000) };
}

/** A look-up in the form that net.connect and tls.connect take. */
export function socketLookup(lookUp: typeof lookUpAddresses): LookupFunction {
  return (name, options, callback) => void lookUpForSocket(lookUp, name, options, callback);
}

async function lookUpForSocket(
  lookUp: typeof lookUpAddresses,
  name: string,
  ...rest: LookupTail
): Promise<void> {
  const [options, callback] = rest;
  let matching: LookupAddress[];
  try {
    const all = await lookUp(name);
    matching = all.filter(({ family }) => wantsFamily(options.family, family));
  } catch (error) {
    callback(error instanceof Error ? error : new Error(String(error)), '', 0);
    return;
  }
  const [first] = matching;
  if (first === undefined) callback(Object.assign(new Error('no address'), { code: 'ENOTFOUND' }), '', 0);
  else if (options.all === true) callback(null, matching);
  else callback(null, first.address, first.family);
}

type LookupTail = Parameters<LookupFunction> extends [string, ...infer Rest] ? Rest : never;

function wantsFamily(wanted: number | 'IPv4' | 'IPv6' | undefined, family: number): boolean {
  if (wanted === undefined || wanted === 0) return true;
  return wanted === family || wanted === `IPv${family}`;
}
