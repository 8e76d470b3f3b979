/**
 * Proxmox VE reports any error as HTTP 500. A read that gets one has either learned a fact, or must be repeated. A fact
 * that is taken for noise delays a recovery by 30 minutes, and the opposite cancels it.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headerProblem } from '../../../lib/lab/guests/vm/vma.ts';
import { outcomeOfRead, outcomeOfStatus } from '../../../lib/pve/http/failure.ts';
import { replies } from './recordings.ts';

const FACT = 'refused';
const NOISE = 'unknown';

const EXPECTED: readonly (readonly [RegExp, typeof FACT | typeof NOISE])[] = [
  [/^no such (replication job|resource) '/, FACT],
  [/^(Configuration file|storage|volume) '.*' does not exist$/, FACT],
  [/^Agent error: PID .* does not exist$/, FACT],
  [/^storage '.*' (is disabled|is not available on node)/, FACT],
  [/^can't use storage '.*' for backups - wrong content type$/, FACT],
  [/^cannot index groups: ha groups have been migrated to rules$/, FACT],
  [/^hostname lookup '.*' failed/, FACT],
  [/^cfs-lock '.*' error: no quorum!$/, FACT],
  // The node cannot use the storage, so another storage or node is tried.
  [/^error listing snapshots - 400 /, FACT],
  [/^pbs: error fetching datastores - (500 Can't connect|fingerprint)/, FACT],
  [/^proxmox-backup-client failed: Error: datastore '.*' is unavailable/, FACT],
  [/^proxmox-backup-client failed: Error: (backup owner check failed|no permissions on)/, FACT],
  [/^proxmox-backup-client failed: Error: (missing key|wrong key|while reading snapshot)/, FACT],
  [/^proxmox-backup-client failed: Error: client error \(Connect\)$/, NOISE],
];

const errors = replies().filter(({ status }) => status === 500);

test('every recorded HTTP 500 of a read has its expected class', () => {
  const texts = new Set(errors.flatMap(({ method, statusText }) => (method === 'GET' ? statusText : [])));
  const wrong = [...texts].filter(
    (text) => EXPECTED.find(([pattern]) => pattern.test(text))?.[1] !== outcomeOfRead(500, text),
  );
  const unused = EXPECTED.filter(([pattern]) => ![...texts].some((text) => pattern.test(text)));
  assert.deepEqual({ wrong, unused }, { wrong: [], unused: [] });
});

test('every recorded HTTP 500 of a write is a refusal', () => {
  const writes = errors.filter(({ method }) => method !== 'GET');
  assert.deepEqual([...new Set(writes.map(({ statusText }) => outcomeOfStatus(500, statusText)))], [FACT]);
});

for (const [text, outcome] of [
  [headerProblem('/var/lib/vz/dump/vzdump-qemu-201.vma.zst'), FACT],
  ['config extraction failed with exit code 1', FACT],
  ['ERROR: archive contains no configuration file', FACT],
  ['proxmox-backup-client failed: Error: http request timed out', NOISE],
  ['proxmox-backup-client failed: Error: connection reset', NOISE],
  ['got timeout', NOISE],
] as const)
  test(`an HTTP 500 that was not recorded: ${text}`, () => assert.equal(outcomeOfRead(500, text), outcome));
