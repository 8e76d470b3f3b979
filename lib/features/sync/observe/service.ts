/** Reads from the service's unit or cron file what the service may access. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import type { Runtime } from '../../../model/runtime.ts';
import {
  ENVIRONMENT_FILE,
  installedDirs,
  SERVICE_DIRS,
  SERVICE_FILES,
  serviceUserIn,
} from '../../../system/service-paths.ts';
import { sh } from '../../../system/sh.ts';
import { InputError, trySyscall } from '../../../util/errors.ts';
import { readRegularText } from '../../../util/read-file.ts';

export interface Service {
  readonly user: string;
  readonly uid: number;
  readonly groups: readonly number[];
  /** False also for root in the sandbox, which drops its capabilities. */
  readonly isPrivileged: boolean;
  /** The directories that the sandbox hides. */
  readonly hidden: readonly string[];
  readonly env: Runtime['env'];
  /** How to give it a variable. */
  readonly variableAdvice: string;
}

/** The file of the service that is installed for this inventory. */
export function installedServiceFile(dir: string): string | undefined {
  if (installedDirs()?.inventory !== dir) return undefined;
  return (['systemd', 'cron'] as const)
    .map((kind) => join(SERVICE_DIRS[kind], SERVICE_FILES[kind][0]))
    .find((path) => existsSync(path));
}

/** Without a file, the polls are taken to run as this process does. Rejects with InputError. */
export async function readService(file: string | undefined, env: Runtime['env']): Promise<Service> {
  if (file === undefined) {
    const uid = process.getuid?.() ?? 0;
    const groups = process.getgroups?.() ?? [];
    const open = { isPrivileged: uid === 0, hidden: [] };
    return { user: String(uid), uid, groups, ...open, env, variableAdvice: 'export it' };
  }
  const text = trySyscall(() => readRegularText(file)) ?? '';
  const user = serviceUserIn(text) ?? '';
  const $ = sh({ env: { PATH: '/usr/bin:/bin' }, timeoutMs: 10_000 });
  const { stdout, failure } = await $`id -u -- ${user} && id -G -- ${user}`;
  const [uid, ...groups] = stdout.trim().split(/\s+/).map(Number);
  if (user === '' || failure !== null || uid === undefined)
    throw new InputError(`cannot read the service's user from ${file}`, {
      hint: 'run `proxwarden install --sync`',
    });
  const isUnit = /^\[Service]$/m.test(text);
  const isSandboxed = /^CapabilityBoundingSet=/m.test(text);
  const hooks = /PROXWARDEN_ALLOWED_HOOKS='?([^'"\n]*)/.exec(text)?.[1]?.replaceAll(/[%\\]%/g, '%');
  return {
    user,
    uid,
    groups,
    isPrivileged: uid === 0 && !isSandboxed,
    hidden: [
      ...(isSandboxed ? ['/tmp', '/var/tmp'] : []),
      ...(/^ProtectHome=true$/m.test(text) ? ['/home', '/root', '/run/user'] : []),
    ],
    env: { PROXWARDEN_ALLOWED_HOOKS: hooks, ...(isUnit ? unitVariables(env) : {}) },
    variableAdvice: isUnit
      ? `add it to ${ENVIRONMENT_FILE}`
      : 'use file:PATH instead, since cron provides no variables',
  };
}

/** If only root can read the file, systemd has passed its variables to the scheduled sync too. */
function unitVariables(own: Runtime['env']): Runtime['env'] {
  if (!existsSync(ENVIRONMENT_FILE)) return {};
  const text = trySyscall(() => readRegularText(ENVIRONMENT_FILE));
  return text === undefined ? own : { ...parseEnv(text) };
}
