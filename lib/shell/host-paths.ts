/** Looks up paths on a node: whether they exist, and on which network share they are. */

import type { HostPath, HostPaths } from '../model/cluster/host-settings.ts';

/** The time for a share to respond, including its automount. */
const LOOKUP_SECONDS = 10;
/** Each pvesm needs about 66 MiB. */
const WORKERS = 4;
const PVESM_SECONDS = 15;
/** No pvesm starts after this time, so that the script reports the other paths within the shell's time limit. */
const LAST_PVESM_SECONDS = 25;

/**
 * `look_up PATH` prints the state, file system type, source and the part below the mount point, with tabs between them,
 * or nothing if the path does not respond. Entering a directory triggers its automount, and `stat -f` needs a response
 * from the server. findmnt lists stacked mounts in order.
 *
 * A process that waits for a FUSE server survives SIGKILL, and keeps its output open. So `within` passes that output
 * through a `cat`, which can be killed.
 */
export const LOOKUP_FUNCTIONS = `
within() { timeout -s KILL "$1" sh -c 'shift; "$@" | cat' sh "$@"; } </dev/null 2>/dev/null
lookup='
[ -e "$1" ] || { echo missing; exit; }
state=present
if cd "$1"; then [ -n "$(find . -mindepth 1 -maxdepth 1 -print -quit || echo unreadable)" ] || state=empty; fi
stat -f "$1" >/dev/null && real=$(readlink -f "$1") || exit 1
column() { LC_ALL=C.UTF-8 findmnt -n -l -o "$1" -T "$real" | tail -n 1; }
printf "%s\\t%s\\t%s\\t%s" "$state" "$(column FSTYPE)" "$(column SOURCE)" "\${real#"$(column TARGET)"}"
'
look_up() { within ${LOOKUP_SECONDS} sh -c "$lookup" sh "$1"; }
`;

/**
 * Arguments: paths or volume IDs. Prints the index and the lookup of each. A worker spaces its lookups instead of
 * waiting for them, so that all paths on hung shares cost one timeout together. By default, pvesm prints accented
 * letters as Latin-1.
 */
export const READ_PATHS_SCRIPT = `${LOOKUP_FUNCTIONS}
last=$(($(date +%s) + ${LAST_PVESM_SECONDS}))
path_of() {
  case $1 in
    /*) printf %s "$1" ;;
    *) [ "$(date +%s)" -lt "$last" ] && within ${PVESM_SECONDS} env LC_ALL=C.UTF-8 PERL_UNICODE=O pvesm path -- "$1" ;;
  esac
}
for worker in $(seq ${WORKERS}); do
  (
    index=-1
    for name; do
      index=$((index + 1))
      [ $((index % ${WORKERS} + 1)) = "$worker" ] && path=$(path_of "$name") || continue
      (printf '%s\\t%s\\n' "$index" "$(look_up "$path")") &
      sleep 0.1
    done
    wait
  ) 2>/dev/null &
done
wait
ended 0
`;

const NETWORK_TYPES = /^(nfs4?|cifs|smb3|ceph|fuse\.(glusterfs|sshfs|rclone|mfs))$/;
/** On each node, these names mean that node. */
const LOOPBACK = /^(\/\/)?(localhost|127\.[\d.]+|\[::1\])[:/]/;

/** A path without a valid line counts as unresponsive. */
export function parseHostPaths(paths: readonly string[], output: string): HostPaths {
  const rows = output.split('\n').map((line) => line.split('\t'));
  return Object.fromEntries(
    paths.map((path, index) => [path, hostPathOf(rows.find(([first]) => first === String(index)) ?? [])]),
  );
}

function hostPathOf([, state, type = '', source = '', below = '']: readonly string[]): HostPath {
  if (state !== 'present' && state !== 'empty')
    return { state: state === 'missing' ? state : 'unresponsive' };
  if (!NETWORK_TYPES.test(type) || LOOPBACK.test(source)) return { state };
  // findmnt writes a bind mount of a subdirectory as `SOURCE[/subdirectory]`.
  const share = `${source.replace(/\[(\/.*)\]$/, '$1')}/${below}`;
  return { state, share: share.replaceAll(/(?<=[^/])\/+/g, '/').replace(/(?<!:)\/$/, '') };
}
