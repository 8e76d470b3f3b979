/** Replaces yargs' measure of text in the bundle. It loads Unicode tables at each start, which English help does not need. */

// oxlint-disable-next-line import/no-default-export -- as yargs imports it
export default function stringWidth(text: string): number {
  return text.length;
}
