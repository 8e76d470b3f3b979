/** Keeps a failover from nodes that have failed to read its backup, so that another node tries, or an operator decides. Pure. */
import type { Incarnation } from '../../model/decision.ts';
import type { BackupView } from '../../model/storage.ts';
import { archiveOf } from '../../model/volid.ts';
import type { Case } from '../case.ts';
import type { Bar } from './issue.ts';
import { acceptance, chooseBackup } from '../backups/choose.ts';
import { knownMacs } from '../backups/identity.ts';

/** By `cluster/node`. An operator who names the backup may try it anywhere. */
export function unreadableOn(input: Case, current: Incarnation, backup: BackupView | null): Map<string, Bar> {
  const { container, observation, record, request, state, now } = input;
  const nodes = backup === null ? undefined : state.unreadableBackups?.[archiveOf(backup.volid)]?.nodes;
  if (backup === null || nodes === undefined || request?.backup !== undefined) return new Map();
  const rules = { container, current, macs: knownMacs(container, current, observation, record), now };
  const { chosen, tooOld } = chooseBackup(
    observation.backups.filter(({ at }) => at < backup.at),
    rules,
  );
  const older = chosen ?? tooOld;
  const bar = {
    what: `it failed twice to read ${backup.volid}`,
    fix:
      older === null
        ? `add another node to nodes, or try again: ${acceptance(container, backup, rules)}`
        : `use the previous backup: ${acceptance(container, older, rules)}`,
  };
  return new Map(nodes.map((node) => [node, bar]));
}
