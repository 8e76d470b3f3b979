/** Writes the answers to the questions of `init` into inventory files. */

import { stringify } from 'yaml';
import { writeOutputFile } from '../../../../cli/terminal/output-file.ts';
import { FailedError } from '../../../../util/errors.ts';
import { readRegularText } from '../../../../util/read-file.ts';
import { withValue } from '../../inventory/edit-values.ts';

export interface InventoryValue {
  readonly file: string;
  readonly cluster: string;
  readonly path: readonly string[];
  readonly value: unknown;
}

/** Changes no file unless it can place every value. Throws FailedError. */
export function setInventoryValues(values: readonly InventoryValue[]): void {
  const texts = new Map<string, string>();
  for (const { file, cluster, path, value } of values) {
    const written = stringify(value, { collectionStyle: 'flow', lineWidth: 0, singleQuote: true }).trim();
    const text = withValue(texts.get(file) ?? readRegularText(file), path, written, cluster);
    if (text === null)
      throw new FailedError(`cannot edit ${file} without losing a comment or an anchor`, {
        hint: `set ${path.join('.')} to \`${written}\` there, then repeat the command`,
      });
    texts.set(file, text);
  }
  for (const [file, text] of texts)
    writeOutputFile(file, text, 'the file is unchanged; run the command as the owner of the inventory');
}
