/**
 * The scripts with which a node pulls a backup archive from another node of its cluster. They follow the preamble of
 * scripts.ts. A copy runs in the background and outlives ProxWarden. It writes to a hidden directory, which Proxmox VE
 * does not list, and holds a lock there.
 */

import type { ArchiveCopy } from '../model/runtime.ts';

/** The nodes use the same host keys among themselves (PVE::SSHInfo), as does ssh.ts. Needs `$peer`, a node's name. */
const CLUSTER_SSH = `
known=$root/nodes/$peer/ssh_known_hosts
if [ -e "$known" ]; then known="$known -o GlobalKnownHostsFile=/dev/null"; else known=$root/priv/known_hosts; fi
ssh="ssh -T -o BatchMode=yes -o StrictHostKeyChecking=yes -o ConnectTimeout=10 -o ServerAliveInterval=5 -o ServerAliveCountMax=3 -o HostKeyAlias=$peer -o UserKnownHostsFile=$known"
`;

/** Prints the Mbit/s of each port below the route to an address. A bridge itself reports the speed of a guest's link. */
const PORT_SPEEDS = `
ports() {
  [ ! -e "$1/device" ] || cat "$1/speed"
  for lower in "$1"/lower_*; do [ ! -e "$lower" ] || ports "$lower"; done
} 2>/dev/null
ports "/sys/class/net/$(ip -o route get "\${1:-\${SSH_CONNECTION%% *}}" 2>/dev/null | sed -n "s/.* dev \\([^ ]*\\).*/\\1/p")"
`;
/** Half of one Mbit/s. Corosync usually shares the link, and slows down when it is saturated. */
const KIB_PER_HALF_MBIT = 61;

const FREE_BYTES = `free_bytes() { echo $(($(stat -f -c '%f * %S' "$dir"))); }`;

/**
 * The background process, which leads its process group. rsync compares a checksum of the whole file with the source's.
 * It does not inherit the lock, because a failing disk can make it unkillable.
 */
const TRANSFER = `${FREE_BYTES}
fail() { printf '%s\\n' "$name" "$1" >"$work/error"; rm -rf "$work/data"; kill -KILL 0; }
(
  idle=0 before=
  while sleep 1 9>&-; do
    [ ! -e "$work/stop" ] || { rm -rf "$work/data"; kill -KILL 0; }
    [ "$(free_bytes)" -ge "$reserve" ] || { rm -rf "$work/data"; fail "the free space on $node fell below its reserve"; }
    now=$(du -sb "$work/data" 9>&-)
    if [ "$now" = "$before" ]; then idle=$((idle + 1)); else idle=0 before=$now; fi
    [ "$idle" -lt "$stall" ] || fail "no data arrived for $stall s"
  done
) &
for mbit in $(sh -c "$speeds" sh "$host") $(printf '%s' "$speeds" | $ssh "root@$host" sh 9>&-); do
  [ "$mbit" -gt 0 ] && [ $((mbit * ${KIB_PER_HALF_MBIT})) -lt "$kib" ] && kib=$((mbit * ${KIB_PER_HALF_MBIT}))
done
case $host in *:*) host="[$host]" ;; esac
log=\${name%%.*}.log
said=$($nice rsync --protect-args --times --whole-file --inplace --fsync --ignore-missing-args --timeout="$stall" \\
  --bwlimit="$kib" -e "$ssh" "root@$host:$from/$log" ":$from/$name" "$work/data/" 2>&1 9>&-) ||
  fail "$(printf '%s\\n' "$said" | grep . | head -n 1)"
size=$(stat -c %s "$work/data/$name") || fail "$peer no longer has the archive"
[ "$size" = "$bytes" ] || fail "$size bytes arrived instead of $bytes"
printf '%s\\n' "$notes" >"$work/data/$name.notes" && sync "$work/data/$name.notes" || fail "cannot write to $dir"
for file in "$log" "$name.notes" "$name"; do
  [ ! -e "$work/data/$file" ] || mv -f -T "$work/data/$file" "$dir/$file" || fail "cannot write to $dir"
done
sync "$dir"
rm -rf "$work/data"
kill -KILL 0
`;

/** Needs `$dir`. Proxmox VE creates that directory when it activates the storage. */
const WORK_DIRECTORY = `
work=$dir/.proxwarden
[ -d "$work" ] || mkdir "$work" || refuse "cannot create $work on $node"
[ -w "$work" ] && touch "$work/lock" || refuse "cannot write to $work on $node"
exec 9>"$work/lock"
`;

export const COPY_ARCHIVE_SCRIPT = `
transfer=$1 speeds=$2 peer=$3 host=$4 from=$5 dir=$6 name=$7 bytes=$8 notes=$9
shift 9
kib=$1 reserve=$2 stall=$3 priority=$4
[ ! -e "$dir/$name" ] || { echo present; ended 0; }
command -v rsync >/dev/null || refuse "rsync is not installed on $node"
${WORK_DIRECTORY}${CLUSTER_SSH}${FREE_BYTES}
if ! flock -w 1 9; then
  read -r running its_priority <"$work/job"
  [ "$priority" = urgent ] && [ "$its_priority" != urgent ] && [ "$running" != "$name" ] || { echo busy; ended 0; }
  : >"$work/stop"
  flock -w 30 9 || refuse "the copying of $running does not stop on $node"
fi
[ ! -e "$dir/$name" ] || { echo present; ended 0; }
rm -rf "$work/data" "$work/error" "$work/stop"
[ $(($(free_bytes) - bytes)) -ge "$reserve" ] || refuse "the archive would use the reserve of free space on $node"
mkdir "$work/data" && echo "$name $priority" >"$work/job" || refuse "cannot write to $work on $node"
nice=
[ "$priority" = urgent ] || nice='nice ionice -c 2 -n 7'
export node speeds peer host from dir work name bytes notes kib reserve stall ssh nice
setsid sh -c "$transfer" proxwarden-transfer </dev/null >/dev/null 2>&1 &
echo started
ended 0
`;

export function copyArguments({ source, ...copy }: ArchiveCopy): string[] {
  return [
    TRANSFER,
    PORT_SPEEDS,
    source.node,
    source.host,
    source.directory,
    copy.directory,
    copy.name,
    String(copy.bytes),
    copy.notes,
    String(Math.ceil(copy.bytesPerSecond / 1024)),
    String(copy.reserveBytes),
    String(copy.stallSeconds),
    copy.isUrgent ? 'urgent' : 'background',
  ];
}

/** Argument: the directory. */
export const READ_COPYING_SCRIPT = `
dir=$1
${WORK_DIRECTORY}
if flock -n 9; then
  rm -rf "$work/data"
  [ ! -s "$work/error" ] || { echo failed; cat "$work/error"; }
else
  echo running
  cut -d ' ' -f 1 "$work/job"
fi
ended 0
`;

/** Arguments: the other node, and its address. */
export const CHECK_COPYING_SCRIPT = `
peer=$1
${CLUSTER_SSH}
command -v rsync >/dev/null || refuse "rsync is not installed on $node"
said=$($ssh "root@$2" 'command -v rsync' 2>&1 </dev/null)
case $? in
  0) ended 0 ;;
  255) refuse "$node cannot log in to $peer over SSH ($(printf '%s\\n' "$said" | tail -n 1))" ;;
  *) refuse "rsync is not installed on $peer" ;;
esac
`;

/** `idle`: no copy has run since the last one succeeded, or was ended by a power cut or by an urgent one. */
export type CopyingStatus =
  | { readonly kind: 'idle' }
  | { readonly kind: 'running'; readonly name: string }
  | { readonly kind: 'failed'; readonly name: string; readonly why: string };

export function parseCopyingStatus(output: string): CopyingStatus {
  const [kind, name = '', why = ''] = output.split('\n');
  if (kind === 'running') return { kind, name };
  return kind === 'failed' ? { kind, name, why } : { kind: 'idle' };
}
