/**
 * Replaces yargs' search for a package.json in the bundle. yargs would search the working directory and all its
 * parents. Anyone who can write there could change how flags are parsed, or block a command forever with a named pipe
 * of that name.
 */

/** Never finds a file, so yargs uses only the program's own configuration. */
// oxlint-disable-next-line import/no-default-export -- as yargs imports it
export default function findUp(): undefined {
  return undefined;
}
