/**
 * Checks that the service can use the secrets and programs of an inventory. The clone's owner can usually neither read
 * them nor become the service's user, so this goes by owners and modes.
 */

import { existsSync, realpathSync, statSync, type Stats } from 'node:fs';
import { dirname, sep } from 'node:path';
import { inventoryPrograms } from '../../../inventory/program-digests.ts';
import { errorCode } from '../../../inventory/read/files.ts';
import { whyScriptCannotStart } from '../../../inventory/read/script.ts';
import { secretLocations } from '../../../inventory/secret-locations.ts';
import { readToken } from '../../../inventory/secrets.ts';
import type { Inventory } from '../../../model/inventory/inventory.ts';
import { hasLocalShell } from '../../../model/inventory/local-shell.ts';
import { InputError } from '../../../util/errors.ts';
import { shellWord } from '../../../util/text.ts';
import type { Service } from './service.ts';

const READ = 4;
const EXECUTE = 1;

/**
 * Each problem with its fix. What cannot be examined from here is accepted if the `current` inventory uses it too.
 * `locate` finds a file of the new inventory, which is not in place yet.
 */
export function accessProblems(
  next: Inventory,
  current: Inventory | null,
  service: Service,
  locate: (path: string) => string,
): string[] {
  const { files, secretFiles, variables } = secretLocations(next);
  const used = current === null ? null : secretLocations(current);
  const programs = inventoryPrograms(next);
  // A script that is broken already must not hold up other changes.
  const whyNewlyBroken = (path: string): string | null => {
    const [before, after = null] = [path, locate(path)].map((file) =>
      whyScriptCannotStart(file, service.env['PATH']),
    );
    return after === before && current !== null && inventoryPrograms(current).includes(path) ? null : after;
  };
  const problemOf = (path: string): string | null => {
    try {
      const real = realpathSync(locate(path));
      const needed = programs.includes(path) ? READ | EXECUTE : READ;
      return (
        whyHidden([path, real], service) ??
        (secretFiles.includes(path) ? whyNoSecret(real, path, service) : null) ??
        whyDenied(real, needed, service, next.dir) ??
        (programs.includes(path) ? whyNewlyBroken(path) : null)
      );
    } catch (error) {
      const code = errorCode(error);
      if (code === 'ENOENT')
        return existsSync(path)
          ? 'is in use, but the commit would delete it → restore it in a new commit, or remove it from the inventory'
          : 'does not exist → create it on this host';
      if (code === 'EACCES' && used?.files.includes(path) === true) return null;
      return `cannot be examined (${code}) → let the clone's owner enter its directory`;
    }
  };
  return [
    ...[...next.files, ...files, ...programs].flatMap((path) => {
      const problem = problemOf(path);
      return problem === null ? [] : [`${path} ${problem}`];
    }),
    ...variables
      .filter((name) => (service.env[name] ?? '') === '' && used?.variables.includes(name) !== true)
      .map((name) => `the variable ${name} is not set → ${service.variableAdvice}`),
    ...(!service.isPrivileged && hasLocalShell(next)
      ? [
          '`shell: local` needs a service that runs as root, without a sandbox → pull the commit manually, then run `proxwarden install --user root`',
        ]
      : []),
  ];
}

function whyHidden(paths: readonly string[], { hidden }: Service): string | null {
  return hidden.some((dir) => paths.some((path) => path.startsWith(dir + sep)))
    ? "is hidden by the service's sandbox → move it to /etc/proxwarden"
    : null;
}

function whyNoSecret(real: string, shown: string, service: Service): string | null {
  const file = statSync(real);
  if ((file.mode & 0o077) !== 0)
    return `is accessible to other users → keep it out of git, and run \`chmod 600 ${shellWord(shown)}\``;
  if (!allows(file, READ, service))
    return `is not readable by user ${service.user} → run \`chown ${service.user} ${shellWord(shown)}\``;
  const unusable = 'contains no usable secret → store only the secret, on one line';
  if (![0, file.uid].includes(process.getuid?.() ?? 0))
    return file.isFile() && file.size > 0 ? null : unusable;
  try {
    readToken({ kind: 'file', path: real }, {});
    return null;
  } catch (error) {
    if (error instanceof InputError) return unusable;
    throw error;
  }
}

/** `install` has verified the way to the inventory directory `dir`, which may rely on ACLs. */
function whyDenied(path: string, needed: number, service: Service, dir: string): string | null {
  if (path === sep || (dir + sep).startsWith(path + sep)) return null;
  if (allows(statSync(path), needed, service)) return whyDenied(dirname(path), EXECUTE, service, dir);
  return `is not accessible to user ${service.user} → change the owner or mode of ${needed === EXECUTE ? path : 'the file'}`;
}

function allows({ uid, gid, mode }: Stats, needed: number, service: Service): boolean {
  const shift = uid === service.uid ? 6 : service.groups.includes(gid) ? 3 : 0;
  return service.isPrivileged || ((mode >> shift) & needed) === needed;
}
