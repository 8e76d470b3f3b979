/** npm passes on its configuration in the same variables as the flags that it has kept. This tells them apart. */

import { join } from 'node:path';
import type { Runtime } from '../../model/runtime.ts';
import { trySyscall } from '../../util/errors.ts';
import { NotAFileError, readRegularText } from '../../util/read-file.ts';

type Env = Runtime['env'];

/** The environment without the variables that only repeat an `.npmrc` or an `NPM_CONFIG_` variable. */
export function withoutNpmConfig(env: Env): Env {
  const project = env['npm_config_local_prefix'];
  if (project === undefined) return env;
  // Later entries override earlier ones, as in npm.
  const files = [env['npm_config_globalconfig'], env['npm_config_userconfig'], join(project, '.npmrc')];
  const configured = new Map([
    ...files.flatMap((file) => (file === undefined ? [] : settingsIn(file))),
    ...Object.entries(env).flatMap(([name, value = '']) =>
      name.startsWith('NPM_CONFIG_') ? [variableOf(name, value)] : [],
    ),
  ]);
  // A typed --dry-run would look the same, and must never be dropped.
  configured.delete('npm_config_dry_run');
  return Object.fromEntries(Object.entries(env).filter(([name, value]) => configured.get(name) !== value));
}

function settingsIn(file: string): (readonly [string, string])[] {
  try {
    // npm has not used a file that cannot be read either.
    const text = trySyscall(() => readRegularText(file)) ?? '';
    return [...text.matchAll(/^[ \t]*([\w-]+)[ \t]*(?:=([^;#\r\n]*))?/gm)].map(
      ([, key = '', value = 'true']) =>
        variableOf(`npm_config_${key}`, value.trim().replace(/^(["'])(.*)\1$/, '$2')),
    );
  } catch (error) {
    if (error instanceof NotAFileError) return [];
    throw error;
  }
}

function variableOf(name: string, value: string): readonly [string, string] {
  return [name.toLowerCase().replaceAll('-', '_'), value === 'false' ? '' : value];
}
