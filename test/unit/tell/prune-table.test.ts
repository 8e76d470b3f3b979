import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pruneTable } from '../../../lib/tell/views/backup-table.ts';

test('in 80 columns, each backup has one line, and each reason one footnote', () => {
  const rows = [3, 2, 1].map((day) => ({
    container: 'homeassistant',
    volid: `synology:backup/vzdump-qemu-101-2026_01_0${day}-02_00_00.vma.zst`,
    at: 0,
    size: 1e9,
    remove: day < 3,
    why: day < 3 ? 'older than the backups that are kept' : 'the newest backup',
  }));
  assert.deepEqual(pruneTable(rows, 80).split('\n').slice(1), [
    `${rows[0]?.volid}  keep [1]`,
    `${rows[1]?.volid}  remove [2]`,
    `${rows[2]?.volid}  remove [2]`,
    '[1] the newest backup',
    '[2] older than the backups that are kept',
  ]);
});
