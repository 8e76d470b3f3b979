/** Derives the size of a container's archive before compression from the log of that guest's last backup. Pure. */

import type { UnpackedSizes } from '../../model/cluster/node-version.ts';
import type { BackupView } from '../../model/cluster/storage.ts';
import { isPbsSnapshot } from '../../model/cluster/volid.ts';

/** The log rounds an archive's size. */
const ROUNDING = 0.05;

/**
 * The log is on the guest's node, which may fail before a run has read it. A later archive is then assumed to be
 * compressed as well as the last known one.
 */
export function withUnpackedSize(backup: BackupView, known: UnpackedSizes['guests'] | undefined): BackupView {
  const { bytes = 0, packed = 0 } = known?.[backup.vmid] ?? {};
  if (packed === 0 || isPbsSnapshot(backup.volid)) return backup;
  const growth = backup.size / packed;
  return { ...backup, unpackedBytes: Math.abs(growth - 1) < ROUNDING ? bytes : Math.round(bytes * growth) };
}
