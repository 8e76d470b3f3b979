/** Applies edits to the files of an inventory. */

import { EditRefusedError, withEdits, type Edit } from '../../inventory/edit.ts';
import { textOf } from '../../util/advice.ts';
import { groupBy } from '../../util/lists.ts';
import { readRegularText } from '../../util/read-file.ts';
import { writeOutputFile } from '../terminal/output-file.ts';

export type FileEdit = Edit & { readonly file: string };

/** Returns the changed files. Throws EditRefusedError before it changes any. */
export function editInventory(edits: readonly FileEdit[]): string[] {
  const texts = changedTexts(edits);
  for (const { file, text } of texts)
    writeOutputFile(file, text, 'the file is unchanged; run the command as the owner of the inventory');
  return texts.map(({ file }) => file);
}

/** Why `editInventory` would refuse, and what the owner can do; null: it would not. */
export function whyNotEditable(edits: readonly FileEdit[]): string | null {
  try {
    changedTexts(edits);
    return null;
  } catch (error) {
    if (!(error instanceof EditRefusedError)) throw error;
    return `${error.message}; ${textOf(error.hint)}`;
  }
}

/** Separates independent edits into those that can be made, and the reasons against the others. */
export function possibleEdits<T extends FileEdit>(
  edits: readonly T[],
): { possible: T[]; refusals: string[] } {
  // Entries that share an anchor can only be edited together.
  const reasons = whyNotEditable(edits) === null ? [] : edits.map((edit) => whyNotEditable([edit]));
  return {
    possible: edits.filter((_, index) => reasons[index] == null),
    refusals: reasons.filter((reason) => reason !== null),
  };
}

function changedTexts(edits: readonly FileEdit[]): { file: string; text: string }[] {
  return [...groupBy(edits, ({ file }) => file)].flatMap(([file, inFile]) => {
    const before = readRegularText(file);
    const text = withEdits(before, inFile, file);
    return text === before ? [] : [{ file, text }];
  });
}
