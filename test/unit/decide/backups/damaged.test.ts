import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseBackup } from '../../../../lib/decide/backups/choose.ts';
import {
  parseDamageMark,
  readErrorIn,
  suspiciousSize,
  withDamageMark,
} from '../../../../lib/decide/backups/damaged.ts';
import { formatBackupNotes, parseBackupNotes } from '../../../../lib/decide/backups/notes.ts';
import { backupOf, containerOf, copyOf, MAC, NOW } from '../../../support/decide/parts.ts';

const CUT_SHORT = ['extracting archive', '/*stdin*\\ : Read error (39) : premature end ', 'tar: Exiting'];

test('recognizes a damaged archive in a task log', () => {
  for (const line of [
    CUT_SHORT[1] ?? '',
    'tar: Unexpected EOF in archive',
    'gzip: stdin: invalid compressed data--crc error',
    "/*stdin*\\ : Decoding error (36) : Restored data doesn't match checksum ",
    'Error: error extracting archive - unable to read chunk',
  ])
    assert.deepEqual(readErrorIn(['extracting archive', line]), { why: line.trim(), gone: false });
});

test('a missing or truncated chunk is certain damage, but a wrong checksum may be the node’s fault', () => {
  const [before, digest] = ['Error: error extracting archive - failed to copy file contents: ', '01d1f0ca'];
  for (const [line, gone] of [
    [`reading file "/ds/store1/.chunks/01d1/${digest}" failed: No such file or directory (os error 2)`, true],
    [`Failed to parse chunk ${digest} - blob too small (0 bytes).`, true],
    [`Failed to parse chunk ${digest} - Data blob has wrong CRC checksum.`, false],
  ] as const)
    assert.equal(readErrorIn([before + line])?.gone, gone, line);
});

test('a storage, network or target error does not mark the archive as damaged', () => {
  for (const line of [
    'tar: /mnt/pve/nas/dump/x.tar: Cannot read: Input/output error',
    'cat: x: Stale file handle',
    'proxmox-backup-client failed: Error: connection reset by peer',
    'tar: ./usr/lib/libssl.so.3: Cannot write: No space left on device',
  ])
    assert.equal(readErrorIn([...CUT_SHORT, line]), null, line);
  assert.equal(readErrorIn(['TASK ERROR: unable to restore CT 101 - exit code 2']), null);
});

test('the damage mark starts the first line of the notes, and keeps their text', () => {
  const marked = withDamageMark('of the nightly job\nkeep it', 'tar: Unexpected\nEOF in archive');
  assert.equal(marked, 'ProxWarden: damaged, tar: Unexpected EOF in archive | of the nightly job\nkeep it');
  assert.equal(withDamageMark(marked, 'again'), marked);
  assert.equal(parseDamageMark(marked), 'tar: Unexpected EOF in archive');
  assert.equal(parseDamageMark('ProxWarden: web epoch 1, by hand, op-1'), null);
  const own = formatBackupNotes({
    container: 'web',
    epoch: 1,
    purpose: 'by hand',
    operation: 'op-20261122T1-a1',
  });
  assert.deepEqual(parseBackupNotes(withDamageMark(own, 'a chunk is gone')), { container: 'web', epoch: 1 });
  assert.equal(
    parseDamageMark(`${own}\nProxWarden: damaged, as earlier versions wrote it`),
    'as earlier versions wrote it',
  );
});

const rules = { guest: containerOf(), current: copyOf(), macs: [MAC], now: NOW };

test('skips a damaged backup unless an operator names it', () => {
  const broken = backupOf({ minutes: 10, damaged: 'premature end' });
  const whole = backupOf({ minutes: 11 });
  const choice = chooseBackup([broken, whole], rules);
  assert.equal(choice.chosen?.volid, whole.volid);
  assert.match(choice.rejected[0]?.why ?? '', /^damaged, so restores fail \(premature end\)$/);
  const named = { volid: broken.volid, acceptAgeMs: 0 };
  assert.equal(chooseBackup([broken, whole], { ...rules, named }).chosen?.volid, broken.volid);
});

test('doubts a backup that is far smaller than at least two others', () => {
  const small = backupOf({ minutes: 10, size: 10 });
  const others = [backupOf({ minutes: 70, size: 100 }), backupOf({ minutes: 130, size: 90 })];
  assert.match(suspiciousSize(small, [small, ...others]) ?? '', /\(10 B, while the others are about 100 B\)/);
  assert.equal(suspiciousSize(small, [small, ...others.slice(1)]), null);
  assert.equal(suspiciousSize({ ...small, size: 50 }, others), null);
  assert.match(chooseBackup([small, ...others], rules).doubt ?? '', /may be truncated/);
});
