/**
 * The command `proxwarden` for everybody on this machine, since messages and pages name it. The Debian package and
 * `npm install -g` bring one; a clone has none.
 */
import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { errnoOf } from '../state/durable.ts';
import { replaceFile } from '../write.ts';
import type { Job } from './texts.ts';

const PLACE = '/usr/local/bin/proxwarden';
const OTHERS = ['/usr/local/sbin/proxwarden', '/usr/bin/proxwarden', '/usr/sbin/proxwarden'];
/** Part of the file format; never reword it. Every version recognizes the command by this exact line. */
const OURS = '# Made by `proxwarden install`; `proxwarden uninstall` removes it.';

/** Makes the command, unless somebody else's is there. Returns why that was impossible, in a sentence; null: there is one. */
export function makeCommand({ node, program }: Pick<Job, 'node' | 'program'>, place = PLACE): string | null {
  if (OTHERS.some((path) => existsSync(path)) || (existsSync(place) && !isOurs(place))) return null;
  try {
    replaceFile(place, `#!/bin/sh\n${OURS}\nexec '${node}' '${program}' "$@"\n`, {
      mode: 0o755,
      // Whatever the umask is.
      beforeReplace: (temp) => chmodSync(temp, 0o755),
    });
    return null;
  } catch (error) {
    const code = errnoOf(error);
    if (code === undefined) throw error;
    return `${place} can't be written (${code}): where messages say proxwarden, type ${node} ${program}`;
  }
}

export function removeCommand(place = PLACE): void {
  if (isOurs(place)) rmSync(place);
}

function isOurs(place: string): boolean {
  return existsSync(place) && readFileSync(place, 'utf8').includes(OURS);
}
