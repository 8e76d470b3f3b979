/** Where `install` writes the service, and which directories an installed service uses. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The directory for each kind of service. */
export const SERVICE_DIRS = { systemd: '/etc/systemd/system', cron: '/etc/cron.d' } as const;

/** The names of the files there. */
export const SERVICE_FILES = {
  systemd: ['proxwarden.service', 'proxwarden.timer'],
  cron: ['proxwarden'],
} as const;

/** The installed service's inventory and state directories. Null: no service. */
export function installedDirs(
  dirs: Readonly<Record<keyof typeof SERVICE_DIRS, string>> = SERVICE_DIRS,
): { readonly inventory: string; readonly state: string } | null {
  for (const kind of ['systemd', 'cron'] as const) {
    const file = join(dirs[kind], SERVICE_FILES[kind][0]);
    if (!existsSync(file)) continue;
    const text = readFileSync(file, 'utf8');
    const [inventory, state] = ['--inventory', '--state'].map((flag) => pathAfter(flag, text, kind));
    if (inventory !== undefined && state !== undefined) return { inventory, state };
  }
  return null;
}

/**
 * The file with the secrets for `env:NAME`. systemd reads it as root, so it may belong to root alone. It need not
 * exist.
 */
export const ENVIRONMENT_FILE = '/etc/proxwarden/environment';

/** The user that a unit or a cron file names. */
export function serviceUserIn(text: string): string | undefined {
  return /^(?:User=|\* \* \* \* \* )([\w-]+)/m.exec(text)?.[1];
}

/** Reverses the quoting of service-files.ts. */
function pathAfter(flag: string, text: string, kind: keyof typeof SERVICE_DIRS): string | undefined {
  const [, , quoted, path = quoted] =
    new RegExp(`^[^#\\n]*check-and-failover.* '?${flag}'? (?:(['"])(/.*?)\\1|(/\\S*))`, 'm').exec(text) ?? [];
  return kind === 'cron' ? path?.replaceAll('\\%', '%') : path?.replaceAll(/([%$])\1/g, '$1');
}
