/** Adds the storages of the five-minute job to `backup.storage` in the inventory's files. */

import { writeOutputFile } from '../../../../../cli/terminal/output-file.ts';
import { valueIn, withEdits } from '../../../../../inventory/edit.ts';
import { InventoryError, loadInventory } from '../../../../../inventory/load.ts';
import { backupStoragesIn } from '../../../../../model/inventory/backup-storages.ts';
import type { Inventory, ProtectedGuest } from '../../../../../model/inventory/inventory.ts';
import { FailedError, messageOf } from '../../../../../util/errors.ts';
import { groupBy } from '../../../../../util/lists.ts';
import { readRegularText } from '../../../../../util/read-file.ts';
import { listed } from '../../../../../util/text.ts';
import { storageListValues } from '../../../../doctor/decide/backups/frequent-advice.ts';
import type { StorageLists } from '../../../../doctor/decide/backups/frequent-plan.ts';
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
  return listed(
    storageListValues(lists).map(({ path, storages }) => `${path.join('.')} to [${storages.join(', ')}]`),
  );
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
    return { file, before, after: withStorageLists(before, inFile, inventory) };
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
function withStorageLists(text: string, lists: readonly StorageLists[], { guests }: Inventory): string {
  const [first] = lists;
  if (first === undefined) return text;
  const inherits = (guest: ProtectedGuest): boolean =>
    guest.file === first.guest.file &&
    ['storage', 'storageIn'].every(
      (key) => valueIn(text, ['guests', guest.name, 'backup', key]) === undefined,
    ) &&
    Object.keys(guest.elsewhere).every((cluster) => first.byCluster.has(cluster));
  const isShared =
    groupBy(lists, settingsText).size === 1 &&
    valueIn(text, ['defaults', 'backup', 'storage']) !== undefined &&
    Object.values(guests).every((guest) => guest.cluster !== first.guest.cluster || inherits(guest));
  const edits = (isShared ? [first] : lists).flatMap((each) =>
    storageListValues(each).map(({ path, storages }) => ({
      path: [...(isShared ? ['defaults'] : ['guests', each.guest.name]), ...path],
      set: storages,
    })),
  );
  return withEdits(text, edits, first.guest.file);
}
