/** Finds the nodes whose hook script also runs in the backup of a move. Pure. */

import { hookText } from '../../../../decide/backups/hooks.ts';
import { shellWord } from '../../../../util/text.ts';
import { finding, type DoctorContext } from '../context.ts';
import type { DoctorFinding } from '../facts.ts';

export function checkBackupHooks({ facts }: DoctorContext): DoctorFinding[] {
  return Object.values(facts.observation.clusters).flatMap(({ cluster, nodes }) =>
    nodes.flatMap(({ name, version }) =>
      version?.backupHook === undefined
        ? []
        : finding(
            'backup-hook',
            { cluster, kind: 'node', name },
            hookText(name, version.backupHook),
            `if it is slow, as an upload is, remove \`script\` from /etc/vzdump.conf, and give it to your job with \`pvesh set /cluster/backup/JOB --script ${shellWord(version.backupHook)}\``,
          ),
    ),
  );
}
