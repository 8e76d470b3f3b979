/** Journals that record how long restores took. */

import type { Operation } from '../../../lib/model/operation.ts';
import { NOW } from '../decide/parts.ts';
import { draftOperation, elsewhere } from '../state/fixtures.ts';

export const MB = 1_000_000;

export function operation({ container }: { container: string }): Operation {
  return {
    ...draftOperation('op-20261122T201647-a1b2c3', container),
    lease: { ...elsewhere, heartbeatAt: 0 },
  };
}

/** An operation of `container` with one vzrestore at `rate` MB/s. */
export function restored(
  container: string,
  rate: number,
  place: { node?: string; storage?: string; bytes?: number } = {},
): Operation {
  const { node = 'pve2', storage = 'nas', bytes = 1_000 * MB } = place;
  return {
    ...operation({ container }),
    steps: [
      {
        name: 'restore',
        status: 'done',
        startedAt: NOW,
        endedAt: NOW,
        note: '',
        task: {
          node,
          type: 'vzrestore',
          vmid: 1,
          requestedAt: NOW,
          before: [],
          upid: 'x',
          exitstatus: 'OK',
          endedAt: NOW + 1_000 + (bytes / (rate * MB)) * 1_000,
          storage,
          bytes,
        },
      },
    ],
  };
}
