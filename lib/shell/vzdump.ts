/**
 * The script that runs vzdump with its temporary files on a local disk, which only root may ask for. It follows the
 * preamble of scripts.ts.
 */

import { FREE_BYTES } from './thin-pool.ts';

/**
 * The background process, which outlives ProxWarden. It interrupts vzdump only once, because repeated signals kill a
 * task before it has thawed its container.
 */
const WATCH = `${FREE_BYTES}
tmpdir=$1 rule=$2 floor=$3
shift 3
cd "$tmpdir/.."
LC_ALL=C.UTF-8 vzdump "$@" --tmpdir "$tmpdir" &
backup=$!
(while [ "$(free_bytes)" -ge "$floor" ]; do sleep 1; done; kill $backup) &
watch=$!
wait $backup
kill $watch
rm -rf --one-file-system "$tmpdir" && rm -f "$rule"
`;

/**
 * Arguments: that process, a directory on the disk, the bytes that must stay free there, and those of vzdump. An
 * unprivileged container is archived as its own root user, who must be able to enter the directory. After a power cut,
 * systemd-tmpfiles deletes the files and its own rule at the next boot.
 */
const START = `
watch=$1 directory=$2
shift 2
command -v vzdump >/dev/null || refuse "vzdump not found on $node"
tmpdir=$(mktemp -d "$directory/proxwarden-vzdump.XXXXXX") || refuse "cannot create a directory in $directory"
rule=\${root%/*}/tmpfiles.d/\${tmpdir##*/}.conf
chmod 755 "$tmpdir" && printf 'R! "%s"\\n' "$tmpdir" "$rule" >"$rule" && sync "$rule" ||
  { rm -rf "$tmpdir" "$rule"; refuse "cannot write $rule"; }
setsid sh -c "$watch" sh "$tmpdir" "$rule" "$@" </dev/null >/dev/null 2>&1 &
ended 0
`;

export const VZDUMP_SCRIPT = [START, WATCH] as const;
