/** Root must own whatever root loads or runs, and every directory above it. */

import { lstatSync } from 'node:fs';
import { SERVICE_USER } from '../../../system/accounts.ts';
import { realPath, withAncestors } from '../../../util/directory.ts';
import { InputError, trySyscall } from '../../../util/errors.ts';
import { listed, shellWord } from '../../../util/text.ts';
import { checkedShell, type CommandEnv } from './run.ts';
import { userId } from './users.ts';

/** The package's postinst contains the same text, since it must not load anything that `$user` could have written. */
export const REPAIR_SCRIPT = String.raw`
etc=/etc/proxwarden var=/var/lib/proxwarden
# A secret is one line, or an SSH key.
no_secret='/PRIVATE KEY/ { key = 1 } NF { n++ } /^#!\// { n++ } END { exit key || n < 2 }'
# Each directory is taken before its content, so that nothing can be replaced meanwhile. Secrets stay with the user,
# and so does a clone that the user syncs.
[ ! -d $etc ] || find -H $etc -user "$user" '(' \
  -type d -exec sh -c '[ "$(stat -c %U "$1/.git" 2>&1)" = "$2" ]' sh {} "$user" ';' -prune -o \
  -path $etc/environment -type f -exec chown root: {} ';' -exec chmod 600 {} ';' \
  -printf '%p was writable by %u; check that it contains only your secrets\n' -o \
  '(' -type d -o -type f '(' -perm /077 -o -iname '*.y*ml' -o -exec awk "$no_secret" {} ';' ')' ')' \
  -exec chown "root:$(id -g "$user")" {} ';' -exec chmod g+rX,go-w {} ';' ')'
# The directory stays with the user if it is the state directory itself.
if [ "$(stat -Lc %U $var 2>&1)" = "$user" ] && { [ -e $var/state ] || [ ! -e $var/state.json ]; }; then
  chown root: $var
  chmod 755 $var
  # With a state in /etc/pve, root would load these copies of an inventory.
  find -H $var -maxdepth 1 -user "$user" -regex '.*/\(inventory.json\|last-valid.json\|record\)' -exec rm -r {} +
fi
for link in $etc/environment $var/state; do
  if [ -L $link ] && [ "$(stat -c %U $link)" = "$user" ]; then
    echo "removed $link, a link of $user to $(readlink $link)"
    rm $link
  fi
done
`;

/** Takes back the directories that earlier releases gave to the service's user. Returns warnings. Throws FailedError. */
export async function repairOwners(runtime: CommandEnv, user: string): Promise<string[]> {
  if (((await userId(runtime, user)) ?? 0) === 0) return [];
  const output = await checkedShell(runtime)`user=${user} sh -ec ${REPAIR_SCRIPT}`;
  return output.split('\n').filter((line) => line !== '');
}

/**
 * Returns a warning if another user can replace one of these paths. Throws InputError instead if that is the service's
 * account, and root would load them unattended.
 */
export async function checkRootOwns(
  runtime: CommandEnv,
  paths: readonly string[],
  { isScheduled }: { readonly isScheduled: boolean },
): Promise<string[]> {
  const service = await userId(runtime, SERVICE_USER);
  const all = [...new Set(paths.flatMap((path) => [path, realPath(path)]).flatMap(withAncestors))];
  const foreign = all.filter((path) => (isScheduled ? ownerOf(path) !== 0 : ownerOf(path) === service));
  if (foreign.length === 0) return [];
  const text = `root loads files from ${listed(foreign)}, so their owner could become root`;
  const hint = `run \`chown root: ${foreign.map(shellWord).join(' ')}\`, with -R for a clone`;
  if (isScheduled && foreign.some((path) => ownerOf(path) === service)) throw new InputError(text, { hint });
  return [`${text}; ${hint}`];
}

function ownerOf(path: string): number {
  const found = trySyscall(() => lstatSync(path));
  // Only the owner of its directory can replace a link.
  return found === undefined || found.isSymbolicLink() ? 0 : found.uid;
}
