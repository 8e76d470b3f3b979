/** Looks up paths on a node: whether they exist, and on which network share they are. */

import type { HostPath, HostPaths } from '../model/cluster/host-settings.ts';

/** The time for a share to respond, including its automount. */
const LOOKUP_SECONDS = 10;

/**
 * Arguments: paths or volume IDs. Prints one line for each, with tabs between its index, state, file system type, source
 * and the part below the mount point. Entering a directory triggers its automount, and `stat -f` needs a response from
 * the server. findmnt lists stacked mounts in order. The lookups run at once, so hung shares cost one timeout.
 */
export const READ_PATHS_SCRIPT = `
lookup='
[ -e "$1" ] || { echo missing; exit; }
state=present
if cd "$1"; then [ -n "$(find . -mindepth 1 -maxdepth 1 -print -quit || echo unreadable)" ] || state=empty; fi
stat -f "$1" >/dev/null && real=$(readlink -f "$1") || exit 1
column() { LC_ALL=C.UTF-8 findmnt -n -l -o "$1" -T "$real" | tail -n 1; }
printf "%s\\t%s\\t%s\\t%s" "$state" "$(column FSTYPE)" "$(column SOURCE)" "\${real#"$(column TARGET)"}"
'
index=0
for path; do
  (
    case $path in /*) ;; *) path=$(pvesm path -- "$path") ;; esac
    found=$(timeout -s KILL ${LOOKUP_SECONDS} sh -c "$lookup" sh "$path") || found=unresponsive
    printf '%s\\t%s\\n' "$index" "$found"
  ) 2>/dev/null &
  index=$((index + 1))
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
