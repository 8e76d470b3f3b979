/**
 * The scripts with which a node pulls a backup archive from another node of its cluster. They follow the preamble of
 * scripts.ts. A copy runs in the background and outlives ProxWarden. It writes to a hidden directory, which Proxmox VE
 * does not list, and holds a lock there. The scripts enter that directory once, and then use only relative paths.
 */

import type { ArchiveTransfer } from '../model/runtime.ts';
import { ENTER_FUNCTIONS } from './directories.ts';
import { FREE_BYTES, POOL_FUNCTIONS } from './thin-pool.ts';

/** The nodes use the same host keys among themselves (PVE::SSHInfo), as does ssh.ts. Needs `$peer`, a node's name. */
const CLUSTER_SSH = `
known=$root/nodes/$peer/ssh_known_hosts
if [ -e "$known" ]; then known="$known -o GlobalKnownHostsFile=/dev/null"; else known=$root/priv/known_hosts; fi
ssh="ssh -T -o BatchMode=yes -o StrictHostKeyChecking=yes -o ConnectTimeout=10 -o ServerAliveInterval=5 -o ServerAliveCountMax=3 -o HostKeyAlias=$peer -o UserKnownHostsFile=$known"
`;

/** Needs `$ssh`, `$node`, `$peer` and `$host`. Its argument is a scratch file. If rsync cannot work, it sets `$why` and `$next`. */
const CHECK_LOGIN = `
check_login() {
  local said code
  { said=$($ssh "root@$host" 'command -v rsync >/dev/null' 2>&1 >&3 </dev/null 9>&-); code=$?; } 3>"$1"
  case $code,$said in
    0,*)
      [ -s "$1" ] || return 0
      why="root's shell on $peer prints a greeting, which breaks rsync"
      next="put the line \\\`case \\$- in *i*) ;; *) return ;; esac\\\` at the top of /root/.bashrc on $peer" ;;
    255,*'IDENTIFICATION HAS CHANGED'*)
      why="the SSH host key of $peer has changed"
      next="if you expect that, run \\\`pvecm updatecerts\\\` on $peer" ;;
    255,*) why="$node cannot log in to $peer over SSH ($(printf '%s\\n' "$said" | tr -d '\\r' | tail -n 1))" next= ;;
    *) why="rsync is not installed on $peer" next="run \\\`apt install rsync\\\` on $peer" ;;
  esac
  return 1
}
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

const NEEDS_RSYNC = `command -v rsync >/dev/null || refuse "rsync is not installed on $node" "run \\\`apt install rsync\\\` on $node"`;

/**
 * The background process, which leads its process group. rsync compares a checksum of the whole file with the source's.
 * It does not inherit the lock, because a failing disk can make it unkillable.
 */
const TRANSFER = `${FREE_BYTES}${CHECK_LOGIN}${POOL_FUNCTIONS}
fail() { printf '%s\\n' "$name" "$1" "$2" >error; rm -rf data; kill -KILL 0; }
(
  idle=0 before= pool=
  [ "$pool_reserve" = 0 ] || pool=$(thin_pool 9>&-)
  while sleep 1 9>&-; do
    [ ! -e stop ] || { rm -rf data; kill -KILL 0; }
    [ "$(free_bytes)" -ge "$reserve" ] || { rm -rf data; fail "the free space on $node fell below its reserve"; }
    if [ -n "$pool" ] && use=$(pool_use "$pool" 9>&-) && [ "\${use#* }" -lt "$pool_reserve" ]; then
      fail "the thin pool of $node fell below its reserve"
    fi
    now=$(du -sb data 9>&-)
    if [ "$now" = "$before" ]; then idle=$((idle + 1)); else idle=0 before=$now; fi
    [ "$idle" -lt "$stall" ] || fail "no data arrived for $stall s"
  done
) &
for mbit in $(sh -c "$speeds" sh "$host") $(printf '%s' "$speeds" | $ssh "root@$host" sh 9>&-); do
  [ "$mbit" -gt 0 ] && [ $((mbit * ${KIB_PER_HALF_MBIT})) -lt "$kib" ] && kib=$((mbit * ${KIB_PER_HALF_MBIT}))
done
case $host in *:*) address="[$host]" ;; *) address=$host ;; esac
log=\${name%%.*}.log
# rsync would enter any other destination by its absolute path.
if ! said=$(cd -P data && $nice rsync --protect-args --times --whole-file --inplace --fsync --ignore-missing-args \\
  --timeout="$stall" --bwlimit="$kib" -e "$ssh" "root@$address:$from/$log" ":$from/$name" . 2>&1 9>&-); then
  check_login greeting || fail "$why" "$next"
  fail "$(printf '%s\\n' "$said" | grep . | head -n 1)"
fi
size=$(stat -c %s "data/$name") || fail "$peer no longer has the archive"
[ "$size" = "$bytes" ] || fail "$size bytes arrived instead of $bytes"
printf '%s\\n' "$notes" >"data/$name.notes" && sync "data/$name.notes" || fail "cannot write to $dir"
for file in "$log" "$name.notes" "$name"; do
  [ ! -e "data/$file" ] || mv -f -T "data/$file" "../$file" || fail "cannot write to $dir"
done
sync ..
rm -rf data
kill -KILL 0
`;

/**
 * Enters the hidden directory in `$dir`, which Proxmox VE creates when it activates the storage. One that another user
 * could have prepared, as after a `chown -R`, is replaced.
 */
const WORK_DIRECTORY = `${ENTER_FUNCTIONS}
work=$dir/.proxwarden
[ -d "$dir" ] || refuse "cannot create $work on $node"
enter "$dir" || refuse "the path $dir on $node has a link that another user can replace" "replace that link with a directory"
enter_work() { [ ! -L .proxwarden ] && enter .proxwarden && is_private && [ -z "$(find . -type l)" ]; } 2>/dev/null
(enter_work) || { rm -rf .proxwarden && mkdir -m 700 .proxwarden; } 2>/dev/null || [ -d .proxwarden ] || refuse "cannot create $work on $node"
enter_work || refuse "another user can write to $work on $node" "mount that file system so that only root can write to the directories that root creates"
touch lock 2>/dev/null || refuse "cannot write to $work on $node"
exec 9>lock
`;

export const COPY_ARCHIVE_SCRIPT = `
transfer=$1 speeds=$2 peer=$3 host=$4 from=$5 dir=$6 name=$7 bytes=$8 notes=$9
shift 9
kib=$1 reserve=$2 stall=$3 priority=$4 pool_reserve=$5
[ ! -e "$dir/$name" ] || { echo present; ended 0; }
${NEEDS_RSYNC}${WORK_DIRECTORY}${CLUSTER_SSH}${FREE_BYTES}
if ! flock -w 1 9; then
  read -r running its_priority <job
  [ "$priority" = urgent ] && [ "$its_priority" != urgent ] && [ "$running" != "$name" ] || { echo busy; ended 0; }
  : >stop
  flock -w 30 9 || refuse "the copying of $running does not stop on $node"
fi
[ ! -e "../$name" ] || { echo present; ended 0; }
rm -rf data error stop
[ $(($(free_bytes) - bytes)) -ge "$reserve" ] || refuse "the archive would use the reserve of free space on $node"
mkdir data && echo "$name $priority" >job || refuse "cannot write to $work on $node"
nice=
[ "$priority" = urgent ] || nice='nice ionice -c 2 -n 7'
export node speeds peer host from dir name bytes notes kib reserve pool_reserve stall ssh nice
setsid sh -c "$transfer" proxwarden-transfer </dev/null >/dev/null 2>&1 &
echo started
ended 0
`;

export function copyArguments({ source, ...copy }: ArchiveTransfer): string[] {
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
    String(copy.poolReserveBytes ?? 0),
  ];
}

/** Argument: the directory. */
export const READ_COPYING_SCRIPT = `
dir=$1
${WORK_DIRECTORY}
if flock -n 9; then
  rm -rf data
  [ ! -s error ] || { echo failed; cat error; }
else
  echo running
  cut -d ' ' -f 1 job
fi
ended 0
`;

/** Arguments: the directory, a vmid, and the times between which its backup began. vzdump names its files in local time. */
export const DELETE_PARTIAL_BACKUP_SCRIPT = `${ENTER_FUNCTIONS}
enter "$1" || refuse "cannot enter $1 on $node"
from=$(date -d "@$3" +%Y%m%d%H%M%S) to=$(date -d "@$4" +%Y%m%d%H%M%S)
for file in vzdump-lxc-"$2"-* vzdump-qemu-"$2"-*; do
  case $file in *.dat | *.tmp) ;; *) continue ;; esac
  began=$(printf '%s' "\${file#vzdump-*-*-}" | tr -cd 0-9)
  [ "\${#began}" = 14 ] && [ "$began" -ge "$from" ] && [ "$began" -le "$to" ] || continue
  rm -rf --one-file-system "./$file" 2>&1 || ended 1
done
ended 0
`;

/** Arguments: the other node, and its address. */
export const CHECK_COPYING_SCRIPT = `
peer=$1 host=$2
${NEEDS_RSYNC}${CLUSTER_SSH}${CHECK_LOGIN}
greeting=$(mktemp) || refuse "cannot create a temporary file on $node"
trap 'rm -f "$greeting"' EXIT
check_login "$greeting" || refuse "$why" "$next"
ended 0
`;

/**
 * Arguments: a directory, another node, its address, and a directory there. The file's name is new each time, so neither
 * a cache nor a disk that has moved between the nodes can show it. The paths go as input, which needs no quoting.
 */
export const COMPARE_DIRECTORIES_SCRIPT = `${ENTER_FUNCTIONS}
peer=$2 host=$3
${CLUSTER_SSH}
enter "$1" && file=$(mktemp .proxwarden-test.XXXXXXXXXXXX 2>/dev/null) || refuse "cannot write to $1 on $node"
trap 'rm -f "$file"' EXIT
printf '%s\\n' "$4" "$file" | $ssh "root@$host" 'IFS= read -r dir; read -r file; cd "$dir" || exit 1; [ -e "$file" ] && exit 10; exit 11' >/dev/null 2>&1
case $? in
  10) echo same ;;
  11) echo separate ;;
  *) refuse "$node cannot read $4 on $peer" ;;
esac
ended 0
`;

/** `idle`: no copy has run since the last one succeeded, or was ended by a power cut or by an urgent one. */
export type CopyingStatus =
  | { readonly kind: 'idle' }
  | { readonly kind: 'running'; readonly name: string }
  | { readonly kind: 'failed'; readonly name: string; readonly why: string; readonly hint?: string };

export function parseCopyingStatus(output: string): CopyingStatus {
  const [kind, name = '', why = '', hint = ''] = output.split('\n');
  if (kind === 'running') return { kind, name };
  return kind === 'failed' ? { kind, name, why, ...(hint === '' ? {} : { hint }) } : { kind: 'idle' };
}
