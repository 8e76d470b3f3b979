/** Describes the backups that a job has left of a deleted copy. They are the owner's, so ProxWarden deletes none. Pure. */

import type { BackupView } from '../../model/cluster/storage.ts';
import { freeStep } from '../../model/steps/steps.ts';
import type { Advice, Step } from '../../util/advice.ts';
import { sum } from '../../util/lists.ts';
import { counted } from '../../util/text.ts';
import { formatSize } from '../../util/units.ts';

export interface UnprunedBackups {
  readonly container: string;
  readonly vmid: number;
  /** A node that lists them. */
  readonly node: string;
  readonly storage: string;
  readonly backups: readonly BackupView[];
}

export function unprunedAdvice({ vmid, node, storage, backups }: UnprunedBackups): {
  readonly text: string;
  readonly fix: Advice;
  readonly commands: readonly Step[];
} {
  const size = formatSize(sum(backups.map((backup) => backup.size)));
  return {
    text: `${storage} has ${counted(backups.length, 'backup')} (up to ${size}) of the deleted vmid ${vmid}, which no backup job prunes`,
    fix: `to delete what you no longer need, run on ${node}:`,
    commands: backups.map(({ volid }) => freeStep(volid)),
  };
}
