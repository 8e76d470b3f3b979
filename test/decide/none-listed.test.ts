import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noBackupsAdvice } from '../../lib/features/doctor/decide/backups/empty-list-advice.ts';

test('a backup server that lists none may have those of another of its users', () => {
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
    /^make one.*another user/,
  );
  assert.doesNotMatch(noBackupsAdvice({ storages: [{ ...storage, type: 'nfs' }] }, 'pbs'), /another user/);
});
