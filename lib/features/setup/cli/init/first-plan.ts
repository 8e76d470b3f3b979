/** The one plan of a first `init` on a node. It replaces the questions about the token, the service and the test restore. */

import { askYesNo } from '../../../../cli/terminal/prompt.ts';
import { hasSharedInventory } from '../../../../inventory/read/shared-inventory.ts';
import { installedDirs } from '../../../../system/service-paths.ts';
import { SHARED_CONFIG } from '../../../../system/shared-files.ts';
import { InputError } from '../../../../util/errors.ts';
import { counted, listed, plainText } from '../../../../util/text.ts';
import type { PrivilegePlan } from '../../install/privileges/plan.ts';
import type { Draft } from '../../inventory/draft/draft.ts';
import { storagesOfChoice } from '../../inventory/draft/storages.ts';
import { ROOT_SHELL_WARNING } from '../root-shell-warning.ts';
import { PLAN_QUESTION, planLines, type Change } from './plan.ts';
import { STATUS_IN_PROXMOX } from './status-block.ts';
import type { InitContext } from './types.ts';

/** Longer lists are abbreviated, so that the plan fits a terminal of 24 lines. */
const MAX_NAMES = 3;

/** For root on a node. With `--yes`, nobody would agree to the installation on the other nodes. */
export function takesOnePlan({ asker, flags, invocation }: InitContext): boolean {
  const isAsked = asker !== null && !flags.yes && !flags.dryRun && invocation.io.json !== true;
  return isAsked && flags.allNodes !== false && installedDirs() === null && !hasSharedInventory();
}

export function firstChanges(draft: Draft, privileges: readonly PrivilegePlan[]): Change[] {
  const names = (all: readonly string[]): string => plainText(listed(all, MAX_NAMES), 100);
  const guests = draft.containers.filter(({ mode }) => mode !== 'off');
  const [backups, restores] = [draft.backupStorage, draft.restoreStorage].map((choice) =>
    names(storagesOfChoice(choice)),
  );
  return [
    ...privileges.map(accessText),
    `protect ${counted(guests.length, 'guest')}, with backups from ${backups || 'no storage yet'} and restores to ${restores || 'no storage yet'}`,
    `write the inventory and its secrets to ${SHARED_CONFIG}`,
    `install the program and its service on ${names(draft.nodes)}, with the boot hold, which delays guests at boot until the node has current configs`,
    `show ${STATUS_IN_PROXMOX}`,
    'offer nightly backups where they are missing, back up the guests that lack a recent backup, and test one restore with its network disconnected',
  ].map((text) => ({ text }));
}

function accessText({ user, createsUser, roles }: PrivilegePlan): string {
  const extended = roles.filter(({ isNew }) => !isNew).length;
  return [
    `${createsUser ? 'create the user' : 'extend the existing user'} ${user}, whose API token may back up, restore, start, stop and delete guests`,
    ...(extended === 0 ? [] : [`add privileges to ${counted(extended, 'existing role')}`]),
  ].join(', and ');
}

/** Throws InputError if the operator declines. */
export async function confirmFirstPlan(
  cluster: string,
  changes: readonly Change[],
  { asker, log }: InitContext,
): Promise<void> {
  log(`\nProxWarden will make these changes in cluster ${cluster}:`);
  for (const line of planLines(changes)) log(line);
  log(`The service runs as root, with the root shell. ${ROOT_SHELL_WARNING}`);
  log('To see every privilege and the inventory, run `proxwarden init --dry-run`.');
  if (asker === null || !(await askYesNo(asker, PLAN_QUESTION, true)))
    throw new InputError('cancelled; nothing was created or written', {
      hint: 'to set up only this node, step by step, run `proxwarden init --all-nodes=false`',
    });
}
