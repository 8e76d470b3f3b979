/** Limits what a commit may write to this host. A few kilobytes in git can unpack to any size. */

import type { Sh } from './sh.ts';

/** For a download, and for the files that a commit adds or changes. */
export const MAX_COMMIT_MIB = 100;
const MAX_CHANGED_FILES = 10_000;
/** About 150,000 files. */
const MAX_LIST_BYTES = 16 * 1024 ** 2;

/** Null: it is within the limits, or git cannot read it, which the checkout then reports. */
export async function whyCommitIsTooLarge($: Sh, clone: string, commit: string): Promise<string | null> {
  const list = async (revision: string): Promise<string> =>
    (
      await $`git -C ${clone} -c core.quotePath=true ls-tree -rl ${revision} | head -c ${String(MAX_LIST_BYTES)}`
    ).stdout;
  const files = await list(commit);
  if (files.length >= MAX_LIST_BYTES) return 'its list of files is larger than 16 MiB';
  const known = new Set((await list('HEAD')).split('\n'));
  const changed = files.split('\n').filter((line) => !known.has(line));
  if (changed.length > MAX_CHANGED_FILES) return `it changes more than ${MAX_CHANGED_FILES} files`;
  const bytes = changed.reduce((sum, line) => sum + Number(/ (\d+)\t/.exec(line)?.[1] ?? 0), 0);
  return bytes > MAX_COMMIT_MIB * 1024 ** 2 ? `it changes more than ${MAX_COMMIT_MIB} MiB of files` : null;
}
