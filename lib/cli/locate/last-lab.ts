/** Remembers where this user has last started a lab, so that a command in another directory can name it. */

import { mkdirSync, readlinkSync, rmSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Runtime } from '../../model/runtime.ts';
import { readRunFile } from '../../system/lab-run-file.ts';
import { InputError, trySyscall } from '../../util/errors.ts';
import { shellWord } from '../../util/text.ts';
import { linkRoot } from './state-links.ts';

function linkOf(runtime: Runtime): string | null {
  const root = linkRoot(runtime);
  return root === null ? null : `${root}-lab`;
}

/** A lab works without the link, so a read-only home directory is no error. */
export function rememberLab(dir: string, runtime: Runtime): void {
  const link = linkOf(runtime);
  if (link === null) return;
  trySyscall(() => {
    mkdirSync(dirname(link), { recursive: true });
    rmSync(link, { force: true });
    symlinkSync(dir, link);
  });
}

/** The inventory of the last lab; null if it no longer runs. */
export async function runningLab(runtime: Runtime): Promise<string | null> {
  const link = linkOf(runtime);
  const last = link === null ? undefined : trySyscall(() => readlinkSync(link));
  return last === undefined || (await readRunFile(last)) === null ? null : last;
}

/** Throws InputError if no lab runs for `dir`, but the last one still does. */
export async function refuseOtherDirectory(dir: string, runtime: Runtime): Promise<void> {
  const last = (await readRunFile(dir)) === null ? await runningLab(runtime) : null;
  if (last === null) return;
  throw new InputError(`no lab is running for ${dir}, but one is running for ${last}`, {
    hint: `to use that lab, run \`export PROXWARDEN_INVENTORY=${shellWord(last)}\``,
  });
}
