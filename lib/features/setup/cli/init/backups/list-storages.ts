/** Adds the storages of the five-minute job to `backup.storage` in the inventory's files. */

import { parseDocument } from 'yaml';
import { writeOutputFile } from '../../../../../cli/terminal/output-file.ts';
import { InventoryError, loadInventory } from '../../../../../inventory/load.ts';
import { backupStoragesIn } from '../../../../../model/inventory/backup-storages.ts';
import type { Inventory, ProtectedGuest } from '../../../../../model/inventory/inventory.ts';
import { FailedError, messageOf } from '../../../../../util/errors.ts';
import { groupBy } from '../../../../../util/lists.ts';
import { readRegularText } from '../../../../../util/read-file.ts';
import { listed } from '../../../../../util/text.ts';
import { storageListValues } from '../../../../doctor/decide/backups/frequent-advice.ts';
import type { StorageLists } from '../../../../doctor/decide/backups/frequent-plan.ts';
import { withValue } from '../../../inventory/edit-values.ts';
import type { InitContext } from '../types.ts';

/** The same edits as instructions: `for db and web, set backup.storage to [pbs, pbs-frequent]`. */
export function storageListInstructions(lists: readonly StorageLists[]): string[] {
  return [...groupBy(lists, settingsText)].map(
    ([settings, same]) =>
      `for ${listed(
        same.map(({ guest }) => guest.name),
        Infinity,
      )}, set ${settings}`,
  );
}

function settingsText(lists: StorageLists): string {
  return listed(storageListValues(lists).map(([path, value]) => `${path.join('.')} to ${value}`));
}

/** Returns the changed files. Throws FailedError with the instructions if the inventory would not have those lists. */
export function writeStorageLists(
  lists: readonly StorageLists[],
  inventory: Inventory,
  { invocation }: Pick<InitContext, 'invocation'>,
): string[] {
  const hint = `edit it manually: ${storageListInstructions(lists).join('; ')}`;
  const edits = [...groupBy(lists, ({ guest }) => guest.file)].map(([file, inFile]) => {
    const before = readRegularText(file);
    const after = withStorageLists(before, inFile, inventory);
    if (after === null)
      throw new FailedError(`cannot edit backup.storage in ${file} without losing a comment or an alias`, {
        hint,
      });
    return { file, before, after };
  });
  const written: typeof edits = [];
  try {
    for (const edit of edits) {
      writeOutputFile(edit.file, edit.after, hint);
      written.push(edit);
    }
    const { guests } = loadInventory(inventory.dir, { env: invocation.runtime.env });
    const wrong = lists.find(({ guest, byCluster }) =>
      [...byCluster].some(
        ([name, list]) => backupStoragesIn(guests[guest.name] ?? guest, name).join() !== list.join(),
      ),
    );
    if (wrong !== undefined)
      throw new FailedError(`cannot edit backup.storage of ${wrong.guest.name}`, { hint });
  } catch (error) {
    for (const { file, before } of written) writeOutputFile(file, before, 'restore the file from git');
    if (!(error instanceof InventoryError)) throw error;
    throw new FailedError(`the inventory was not changed, because it would be invalid: ${messageOf(error)}`, {
      hint,
      cause: error,
    });
  }
  return edits.map(({ file }) => file);
}

/** Edits the defaults if that suits all guests that inherit them, else the guests' entries. */
function withStorageLists(
  text: string,
  lists: readonly StorageLists[],
  { guests }: Inventory,
): string | null {
  const [first] = lists;
  if (first === undefined) return text;
  const document = parseDocument(text);
  const entryOf = ({ name }: ProtectedGuest): string[] => [
    document.hasIn(['guests', name]) ? 'guests' : 'containers',
    name,
  ];
  const inherits = (guest: ProtectedGuest): boolean =>
    guest.file === first.guest.file &&
    ['storage', 'storageIn'].every((key) => !document.hasIn([...entryOf(guest), 'backup', key])) &&
    Object.keys(guest.elsewhere).every((cluster) => first.byCluster.has(cluster));
  const isShared =
    groupBy(lists, settingsText).size === 1 &&
    document.hasIn(['defaults', 'backup', 'storage']) &&
    Object.values(guests).every((guest) => guest.cluster !== first.guest.cluster || inherits(guest));
  let changed: string | null = text;
  for (const each of isShared ? [first] : lists)
    for (const [path, value] of storageListValues(each))
      changed &&= withValue(changed, [...(isShared ? ['defaults'] : entryOf(each.guest)), ...path], value);
  return changed;
}
