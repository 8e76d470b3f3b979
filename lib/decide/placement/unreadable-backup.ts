/**
 * Excludes nodes that have failed to read a failover's backup, so that another node tries or an operator decides. Pure.
 */

import type { BackupView } from '../../model/cluster/storage.ts';
import { archiveOf } from '../../model/cluster/volid.ts';
import type { Copy } from '../../model/decision.ts';
import { advice } from '../../util/advice.ts';
import { acceptLossStep, chooseBackup } from '../backups/choose.ts';
import { knownMacs } from '../backups/identity.ts';
import type { GuestCase } from '../decision-input.ts';
import type { Blocker } from './issue.ts';

/** By `cluster/node`. An operator who names the backup may try it anywhere. */
export function nodesUnableToRead(
  input: GuestCase,
  current: Copy,
  backup: BackupView | null,
): Map<string, Blocker> {
  const { guest, observation, record, request, state, now } = input;
  const nodes = backup === null ? undefined : state.unreadableBackups?.[archiveOf(backup.volid)]?.nodes;
  if (backup === null || nodes === undefined || request?.backup !== undefined) return new Map();
  const rules = { guest, current, macs: knownMacs(guest, current, observation, record), now };
  const { chosen, tooOld } = chooseBackup(
    observation.backups.filter(({ at }) => at < backup.at),
    rules,
  );
  const older = chosen ?? tooOld;
  const blocker = {
    what: `the node failed twice to read ${backup.volid}`,
    fix:
      older === null
        ? advice`add another node to nodes, or try again with ${acceptLossStep(guest, backup, rules)}`
        : advice`to use the previous backup, run ${acceptLossStep(guest, older, rules)}`,
  };
  return new Map(nodes.map((node) => [node, blocker]));
}
