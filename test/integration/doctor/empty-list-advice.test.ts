import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noBackupsAdvice } from '../../../lib/features/doctor/decide/backups/empty-list-advice.ts';

test('advises that an empty backup server may hold backups of another user', () => {
  const storage = {
    storage: 'pbs',
    node: 'pve1',
    active: true,
    shared: true,
    content: ['backup'],
    total: null,
    used: null,
  };
  assert.match(
    noBackupsAdvice({ storages: [{ ...storage, type: 'pbs' }] }, 'pbs'),
    /^create a backup.*another user/,
  );
  assert.doesNotMatch(noBackupsAdvice({ storages: [{ ...storage, type: 'nfs' }] }, 'pbs'), /another user/);
});
