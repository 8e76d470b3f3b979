/** The ups check, for canaries: reads a UPS's state from its NUT server (networkupstools.org, “Network protocol”). */

import { connect } from 'node:net';
import { addressOptions, socketLookup } from '../../system/lookup.ts';
import { plainText } from '../../util/text.ts';
import { ProbeError, type Attempt, type AttemptOutcome } from './attempt.ts';
import { connectionFailure } from './reasons.ts';

/** In characters. A response is one short line. */
const MAX_RESPONSE_LENGTH = 1000;
/** The server's response when it has lost contact with the UPS. The server and the network to it are still up. */
const UPS_LOST = /^ERR (DATA-STALE|DRIVER-NOT-CONNECTED)\r?$/;

/** Whether the UPS has no mains power, or is so low that it is shutting its machines down. */
function isOnBattery(status: string): boolean {
  const statusFlags = new Set(status.split(/\s+/));
  // A calibrating UPS drains its battery deliberately, and can return to mains immediately.
  return statusFlags.has('FSD') || (statusFlags.has('OB') && !statusFlags.has('CAL'));
}

interface Target {
  readonly ups: string;
  readonly host: string;
  readonly port: number;
}

/**
 * Queries the UPS's status. The result is ok as long as the server responds; `onBattery` has the power state. Rejects
 * with ProbeError.
 */
export function upsAttempt({ ups, host, port }: Target, attempt: Attempt): Promise<AttemptOutcome> {
  return new Promise((resolve, reject) => {
    const socket = connect({
      host,
      port,
      ...addressOptions(socketLookup(attempt.lookUp), attempt.timeoutMs),
    });
    const abort = (): void => void socket.destroy();
    if (attempt.signal.aborted) abort();
    attempt.signal.addEventListener('abort', abort, { once: true });
    let received = '';
    socket.setEncoding('utf8');
    socket.once('connect', () => {
      attempt.markAlive();
      socket.write(`GET VAR ${ups} ups.status\n`);
    });
    socket.on('data', (text: string) => {
      received += text;
      if (!received.includes('\n') && received.length <= MAX_RESPONSE_LENGTH) return;
      socket.destroy();
      const [line = ''] = received.split('\n');
      if (UPS_LOST.test(line)) {
        resolve({
          ok: true,
          reason: `the NUT server has no contact with the UPS (${line.trim()})`,
          said: 'other',
        });
        return;
      }
      const status = /^VAR \S+ ups\.status "([^"]*)"\r?$/.exec(line)?.[1];
      if (status === undefined) {
        reject(new ProbeError(`unexpected response from the NUT server: ${plainText(line, 100)}`, true));
        return;
      }
      const onBattery = isOnBattery(status);
      const how = onBattery
        ? 'on battery'
        : /\bCAL\b/.test(status)
          ? 'on mains, battery test in progress'
          : 'on mains';
      resolve({ ok: true, reason: `${how} (${plainText(status, 100)})`, onBattery });
    });
    socket.on('error', (error) => reject(connectionFailure(error, host)));
    socket.once('close', () => {
      attempt.signal.removeEventListener('abort', abort);
      reject(new ProbeError('the NUT server closed the connection', true));
    });
  });
}
