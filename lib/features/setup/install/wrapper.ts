/**
 * Provides the `proxwarden` command system-wide, since messages and documentation refer to it. The Debian package and
 * `npm install -g` install one; a git clone does not.
 */

import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { errnoOf } from '../../../util/errors.ts';
import { replaceFile } from '../../../util/write-file.ts';
import type { ServiceConfig } from './service-files.ts';

const WRAPPER_PATH = '/usr/local/bin/proxwarden';
const OTHER_COMMAND_PATHS = ['/usr/local/sbin/proxwarden', '/usr/bin/proxwarden', '/usr/sbin/proxwarden'];
/** Part of the file format; never reword it. Every version recognizes the command by this exact line. */
const WRAPPER_MARKER = '# Made by `proxwarden install`; `proxwarden uninstall` removes it.';

/**
 * Installs the command, unless another one exists. Returns a message if that failed; null: the command is available.
 */
export function installWrapper(
  { node, program }: Pick<ServiceConfig, 'node' | 'program'>,
  wrapperPath = WRAPPER_PATH,
): string | null {
  if (
    OTHER_COMMAND_PATHS.some((path) => existsSync(path)) ||
    (existsSync(wrapperPath) && !hasWrapperMarker(wrapperPath))
  )
    return null;
  try {
    replaceFile(wrapperPath, `#!/bin/sh\n${WRAPPER_MARKER}\nexec '${node}' '${program}' "$@"\n`, {
      mode: 0o755,
      // Set the mode regardless of the umask.
      beforeReplace: (temp) => chmodSync(temp, 0o755),
    });
    return null;
  } catch (error) {
    const code = errnoOf(error);
    if (code === undefined) throw error;
    return `cannot write ${wrapperPath} (${code}); run \`${node} ${program}\` in place of \`proxwarden\``;
  }
}

export function removeWrapper(wrapperPath = WRAPPER_PATH): void {
  if (hasWrapperMarker(wrapperPath)) rmSync(wrapperPath);
}

function hasWrapperMarker(wrapperPath: string): boolean {
  return existsSync(wrapperPath) && readFileSync(wrapperPath, 'utf8').includes(WRAPPER_MARKER);
}
