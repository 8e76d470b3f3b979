/** The alert of a host whose runs cannot finish. It may be that host's only alert, so it names what is down. Pure. */

import type { ConditionKey } from '../../../model/conditions.ts';
import { onNode, shellStep, toRun } from '../../../model/steps/steps.ts';
import type { Advice } from '../../../util/advice.ts';
import {
  errnoOf,
  InputError,
  LockedError,
  messageOf,
  ProxwardenError,
  StateError,
} from '../../../util/errors.ts';
import { redact, redactAdvice } from '../../../util/redact.ts';
import { listed, shellWord } from '../../../util/text.ts';
import type { Alert } from '../facts/notices.ts';
import { digestOf } from './broken-inventory.ts';
import { ALERT_DELAY_MS } from './visibility-alerts.ts';

/** One failed run is not worth an alert. A run per minute alerts in its second poll. */
const DELAY_MS = 45_000;
const LIST_MAX = 30;

export function failedRunKey(host: string): ConditionKey {
  return `run ${host}`;
}

interface Circumstances {
  /** Nodes. */
  readonly offline: readonly string[];
  /** Guests. */
  readonly failing: readonly string[];
  /** The error is the same on all hosts, so one of them alerts. */
  readonly isShared?: boolean;
  /** This host cannot read the state of all nodes, which is such an error. */
  readonly isStateUnread?: boolean;
}

export function failedRunAlert(
  host: string,
  error: unknown,
  { offline, failing, isShared = false, isStateUnread = false }: Circumstances,
): Alert {
  const cause = redact(messageOf(error));
  const step = stepAfter(error, host);
  // Another cause is news, but another process id or temporary name is not.
  const fingerprint = digestOf(cause.replaceAll(/\S*\d\S*/g, ''));
  return {
    key: failedRunKey(host),
    container: null,
    about:
      isStateUnread && dispensableOf(error) !== undefined
        ? { kind: 'state-damaged', name: listed(offline) }
        : { name: offline.length === 0 ? host : `${host}, with ${listed(offline)} offline` },
    text: [
      ...(step === undefined ? [] : [cause]),
      'Until that is fixed, guests may be neither monitored nor protected',
      ...(failing.length === 0 ? [] : [`Not responding: ${listed(failing, LIST_MAX)}`]),
    ].join('. '),
    next: redactAdvice(step ?? `on ${host}, fix this error: ${cause}`),
    parts: [fingerprint, ...offline, ...failing],
    delayMs: failedRunDelayMs(error),
    ...(isShared || isStateUnread ? { fingerprint } : {}),
  };
}

function dispensableOf(error: unknown): StateError['dispensable'] {
  return error instanceof StateError ? error.dispensable : undefined;
}

function stepAfter(error: unknown, host: string): Advice | undefined {
  const { path, sha256 = '' } = dispensableOf(error) ?? {};
  // The message may be read after the file has been repaired.
  if (path !== undefined)
    return toRun(
      onNode(
        host,
        shellStep(
          `sha256sum <${shellWord(path)} | grep -q ^${sha256.slice(0, 8)} && mv ${shellWord(path)} ${shellWord(`${path}.damaged`)}`,
          'none',
        ),
      ),
    );
  if (!(error instanceof ProxwardenError)) return undefined;
  return errnoOf(error.cause) === 'ENOSPC' ? `free up disk space on ${host}` : error.hint;
}

/** A wrong setup does not pass, but a failed node may hold the lock for minutes. */
export function failedRunDelayMs(error: unknown): number {
  if (error instanceof InputError) return 0;
  return error instanceof LockedError ? ALERT_DELAY_MS : DELAY_MS;
}
