/** Runs system programs on this machine. */

import type { Runtime } from '../../../model/runtime.ts';
import { sh, type Sh } from '../../../system/sh.ts';
import { FailedError } from '../../../util/errors.ts';
import { plainText } from '../../../util/text.ts';

/** Includes the sbin directories, which may be missing from PATH after `su`. */
const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

export type CommandEnv = Pick<Runtime, 'env'>;

/** A `$` that accepts any exit code. */
export function uncheckedShell({ env: { PATH = '' } }: CommandEnv): Sh {
  const path = PATH === '' ? SYSTEM_PATH : `${PATH}:${SYSTEM_PATH}`;
  return sh({ env: { PATH: path, LC_ALL: 'C' }, timeoutMs: 60_000 });
}

/** A `$` that returns the output, and throws FailedError with the program's message when it fails. */
export function checkedShell(runtime: CommandEnv): (...words: Parameters<Sh>) => Promise<string> {
  const $ = uncheckedShell(runtime);
  return async (...words) => {
    const { line, stdout, failure } = await $(...words);
    if (failure !== null) throw new FailedError(`${plainText(line, 100)}: ${failure}`);
    return stdout;
  };
}
