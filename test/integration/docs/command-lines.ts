/** Finds `proxwarden WORD … --flag` in the code blocks and backticks of a document, in the order of reading, up to a pipe. */
export function commandLines(text: string): string[] {
  return [...text.matchAll(/`proxwarden ([^`\n]+)`|^(?:npx |\$ )?proxwarden ([^\n]+)$/gm)].map((match) =>
    (match[1] ?? match[2] ?? '').replace(/(?: {2,}#| \| ).*$/, '').trim(),
  );
}
