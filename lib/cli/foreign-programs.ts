/** The setup commands stay root. So a program that another user could have named or written runs as that user. */

import { existsSync, readdirSync, statSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { isInventoryFile } from '../inventory/read/files.ts';
import { allowedPrograms } from '../inventory/resolve/programs.ts';
import type { Runtime } from '../model/runtime.ts';
import { asUser, NOBODY, type User } from '../system/as-user.ts';
import { installedDirs } from '../system/service-paths.ts';
import { realPath, withAncestors } from '../util/directory.ts';
import { trySyscall } from '../util/errors.ts';
import type { Invocation } from './command.ts';
import { directoryArgs, inventoryPath } from './directories.ts';

/** It runs ProxWarden's own calls to Proxmox VE, which need root. */
const PERL = '/usr/bin/perl';
const UNPRIVILEGED: User = { uid: NOBODY, gid: NOBODY };

/** `init` runs `install`, and the user can be switched only once. */
const guarded = new WeakSet<Runtime>();

/** `flags`: the parsed command line. */
export function withForeignProgramsUnprivileged(
  flags: Readonly<Record<string, unknown>>,
  invocation: Invocation,
): Invocation {
  const { runtime, runAs, cwd } = invocation;
  if (runAs === undefined || guarded.has(runtime)) return invocation;
  const authors = [
    inventoryPath(directoryArgs(flags), invocation),
    flags['output'],
    installedDirs()?.inventory,
  ]
    .flatMap((dir) => (typeof dir === 'string' ? inventoryPaths(resolve(cwd, dir)) : []))
    .flatMap(writersOf);

  async function commandFor(file: string, args: readonly string[]): Promise<[string, ...string[]]> {
    const [first, ...others] = [...authors, ...(isAbsolute(file) ? writersOf(file) : [])];
    const isOwn = file === PERL && !allowedPrograms(runtime.env).includes(file);
    if (first === undefined || isOwn) return [file, ...args];
    // One writer must not become another either.
    const user = others.every(({ uid }) => uid === first.uid) ? first : UNPRIVILEGED;
    return [...(await asUser(user)), file, ...args];
  }

  const safe: Runtime = {
    ...runtime,
    async exec(request) {
      const [file, ...args] = await commandFor(request.file, request.args);
      return runtime.exec({ ...request, file, args });
    },
    async probe(spec, signal) {
      if (spec.kind !== 'exec') return runtime.probe(spec, signal);
      const [path, ...args] = await commandFor(spec.path, spec.args);
      return runtime.probe({ ...spec, path, args }, signal);
    },
  };
  guarded.add(safe);
  return { ...invocation, runtime: safe };
}

function inventoryPaths(dir: string): string[] {
  const names = trySyscall(() => readdirSync(dir))?.filter(isInventoryFile) ?? [];
  return existsSync(dir) ? [dir, ...names.map((name) => join(dir, name))] : [];
}

/** Who, besides root, can change or replace the file. */
function writersOf(path: string): User[] {
  return [path, realPath(path)].flatMap(withAncestors).flatMap((part) => {
    const found = trySyscall(() => statSync(part));
    if (found === undefined) return [];
    const { uid, gid } = found;
    // In a directory with the sticky bit, users can't replace each other's files.
    const mode = part !== path && found.isDirectory() && (found.mode & 0o1000) !== 0 ? 0 : found.mode;
    if ((mode & 0o002) !== 0) return [UNPRIVILEGED];
    if (uid !== 0) return [{ uid, gid: gid === 0 ? NOBODY : gid }];
    return gid !== 0 && (mode & 0o020) !== 0 ? [UNPRIVILEGED] : [];
  });
}
