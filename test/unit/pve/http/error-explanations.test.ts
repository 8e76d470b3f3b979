/** Advice for Proxmox VE's errors names the command for the kind of guest. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainPveError } from '../../../../lib/pve/http/error-explanations.ts';

test('a manual restore uses qmrestore for a VM and pct restore for a container', () => {
  const error = 'Only root may use this option';
  assert.match(explainPveError(error, 'restore of VM 201 on pve2'), /`qmrestore`/);
  assert.match(explainPveError(error, 'restore of CT 101 on pve2'), /`pct restore`/);
});
