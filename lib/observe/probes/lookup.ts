/**
 * Resolves host names; numeric addresses need no look-up. Node calls the system resolver in threads, only two at a
 * time, so an unresponsive name server would delay every other name. Therefore names in /etc/hosts are read from that
 * file (as the system would), and concurrent look-ups of the same name share one request.
 */

import { lookup as systemLookup, type LookupAddress } from 'node:dns';
import { readFile } from 'node:fs/promises';
import { isIP, type LookupFunction } from 'node:net';
import { findInHostsFile } from '../../util/hosts-file.ts';
import { beginWait } from '../../util/waits.ts';

const pendingLookups = new Map<string, Promise<readonly LookupAddress[]>>();

/** All addresses of `name`. Rejects with the system's error (ENOTFOUND, EAI_AGAIN). It cannot be cancelled. */
export async function lookUpAddresses(name: string): Promise<readonly LookupAddress[]> {
  const family = isIP(name);
  if (family !== 0) return [{ address: name, family }];
  let pending = pendingLookups.get(name);
  if (pending === undefined) {
    pending = resolveName(name).finally(() => pendingLookups.delete(name));
    pendingLookups.set(name, pending);
  }
  return pending;
}

async function resolveName(name: string): Promise<readonly LookupAddress[]> {
  const known = findInHostsFile(await hostsFile(), name);
  if (known.length > 0) return known;
  const endWait = beginWait(`the DNS lookup of ${name}`, 'cause');
  return new Promise((resolve, reject) => {
    systemLookup(name, { all: true }, (error, addresses) => {
      endWait();
      if (error === null) resolve(addresses);
      else reject(error);
    });
  });
}

async function hostsFile(): Promise<string> {
  try {
    return await readFile('/etc/hosts', 'utf8');
  } catch {
    // The hosts file may be missing; the system resolver is then used.
    return '';
  }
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
