/** Plays the rows of a table one after the other, so that one failure hides no other. */

/** Returns the errors of the rows that fail, each after its row's name. */
export async function failuresOf<Row>(
  rows: readonly Row[],
  play: (row: Row) => Promise<unknown>,
  nameOf: (row: Row) => string = () => '',
): Promise<string[]> {
  const failures: string[] = [];
  for (const row of rows)
    await play(row).catch((error: unknown) => failures.push(`${nameOf(row)}${String(error)}`));
  return failures;
}
