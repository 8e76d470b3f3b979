/** Resolves the host of a connection, if necessary without the name server. */

import { lookup } from 'node:dns';
import { isIP, type LookupFunction } from 'node:net';
import type { SavedAddress } from '../model/runtime.ts';
import { beginWait } from '../util/waits.ts';

/** A mute name server takes 20 s to time out, and a connection has 3 s. */
const PATIENCE_MS = 1000;

/** Pass `saved` only if TLS verifies the server, since an old address may belong to somebody else by now. */
export function lookupWith(saved?: SavedAddress): LookupFunction {
  return (name, options, callback) => {
    const endWait = beginWait(`the DNS lookup of ${name}`, 'cause');
    let isDone = false;
    const finish: typeof callback = (...result) => {
      if (isDone) return;
      isDone = true;
      clearTimeout(timer);
      endWait();
      callback(...result);
    };
    const useSaved = (): void => {
      const address = saved?.(name);
      if (address === undefined) return;
      const family = isIP(address);
      finish(null, options.all === true ? [{ address, family }] : address, family);
    };
    const timer = setTimeout(useSaved, PATIENCE_MS);
    lookup(name, options, (error, ...found) => {
      if (error !== null) useSaved();
      finish(error, ...found);
    });
  };
}
