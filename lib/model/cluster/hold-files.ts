/** The files of the boot hold (boot-hold.ts), and the commands that install and remove them. */

import { dirname } from 'node:path';
import {
  ANSWER_FILE,
  ANSWER_SECONDS,
  BOOT_ID,
  CLEARED_FILE,
  HOLD_SECONDS,
  LONE_RECORD,
  LOOK_SECONDS,
  MARKER_PREFIX,
  MAX_SILENT_SECONDS,
} from './boot-hold.ts';

/** What a root shell prints on a node that has the hold. */
export const HOLD_INSTALLED = 'boot hold: installed';
/** It also prints this if that hold is of an earlier release. */
export const HOLD_OUTDATED = 'boot hold: outdated';

/** These paths are below /etc. systemd reads only the files that end with `.conf`. */
const DIRECTORY = 'systemd/system/pve-guests.service.d';
export const HOLD_FILE = `${DIRECTORY}/proxwarden-boot-hold.conf`;
export const SCRIPT_FILE = `${DIRECTORY}/proxwarden-boot-hold.sh`;

/** A second drop-in names the state directory of a mutual pair's instance. Other stand-alone nodes do not wait. */
export const PAIR_FILE = `${DIRECTORY}/proxwarden-pair.conf`;
export const PAIR_VARIABLE = 'PROXWARDEN_PAIR_STATE';

const LISTING_SECONDS = 10;

/** Owners paste it into a terminal, so it has no tabs. It parses the marks of model/copies/witness-mark.ts. */
const SCRIPT = String.raw`# ProxWarden's boot hold delays the guests while this node's configs may be outdated.
# To end a wait for a witness without any check: touch ${CLEARED_FILE}
answer=/var/lib/proxwarden/${ANSWER_FILE}
marker=${MARKER_PREFIX}$(uname -n | cut -d. -f1)
record=${LONE_RECORD}
# Only startall removes the lock of an interrupted backup, which would keep onboot on.
started=$(grep -sl '^lock: backup' /etc/pve/local/*/*.conf)

say() { [ "$*" = "$said" ] || echo "boot hold: $*"; said=$*; }
end() { rm -f "$answer"; touch ${CLEARED_FILE}; say "$@"; exit 0; }
nodes() { cat /etc/pve/.members 2>&1 | grep -c "online.:.$1"; }
config_of() { cat /etc/pve/local/lxc/"$1".conf /etc/pve/local/qemu-server/"$1".conf 2>&1 | sed '/^\[/q'; }

# Starts those of the guests that have onboot=1. An empty list would mean all.
start() {
  [ "$1" = "$started" ] ||
    pvesh --nooutput create /nodes/localhost/startall --vms "999999999,$1"
  started=$1
}

# Obeys ProxWarden on this node. Fails if that has been silent for $1 seconds.
ask() {
  line=$(grep -s "^$(cat ${BOOT_ID}):" "$answer" | tr -cd a-z0-9,:)
  [ "$line" = "$last_line" ] || heard=$now
  last_line=$line guests=$(echo "$line" | cut -d: -f3)
  [ "$guests" != all ] && [ ! -e ${CLEARED_FILE} ] || end starting guests
  [ $((now - heard)) -lt "$1" ] || return
  start "$guests"
  say asking ProxWarden for missed failovers, see proxwarden status
}

# Prints the vmid and the new epoch for each failover that the newest backups show.
read_marks() {
  lists=$(mktemp -d)
  for id in $(awk '/^[a-z]+:/ { id = $2 } /^pbs:/ || $1 == "content" && /backup/ { print id }' \
    /etc/pve/storage.cfg | sort -u); do
    timeout -s KILL ${LISTING_SECONDS} pvesh get "/nodes/localhost/storage/$id/content" \
      --content backup --output-format json >"$lists/$id" &
  done
  wait
  find "$lists" -type f -exec perl -0777 -MJSON::PP -MPOSIX -ne '
    my ($backups, %newest) = eval { decode_json $_ } or next;
    for (sort { $b->{ctime} <=> $a->{ctime} } @$backups) {
      my $newest = $newest{$_->{vmid}} //= $_->{ctime};
      my ($at, $epoch) = $_->{notes} =~ /\[ProxWarden: replaced at (\S+) by \S+ epoch (\d+)/ or next;
      print "$_->{vmid} $epoch\n" if $_->{ctime} == $newest || $at gt strftime "%FT%T", gmtime $newest;
    }' {} +
  rm -r "$lists"
}

# Prints this node's guests that a mark replaces. One that has returned since has a later epoch.
find_replaced() {
  read_marks | while read -r vmid epoch; do
    own=$(config_of "$vmid" | sed -n 's/^#proxwarden-lineage.* epoch=\([0-9]*\).*/\1/p')
    [ "$epoch" -le "0$own" ] || echo "$vmid"
  done | sort -u
}

# Starts the other guests. Fails once no replaced one is left to wait.
hold_replaced() {
  [ "$deadline" ] || replaced=$(find_replaced) deadline=$((heard + ${MAX_SILENT_SECONDS}))
  waiting=
  for vmid in $replaced; do
    config_of "$vmid" | grep -q '^onboot: 1' &&
      ! grep -Eqs "^(ct|vm): $vmid$" /etc/pve/ha/resources.cfg &&
      ! ls /sys/class/net | grep -Eq "^(veth|tap)$vmid[i]" && waiting="$waiting $vmid"
  done
  [ "$waiting" ] && [ "$now" -lt "$deadline" ] && [ ! -e ${CLEARED_FILE} ] || return
  start "$(ls /etc/pve/local/lxc /etc/pve/local/qemu-server | sed -n 's/\.conf$//p' |
    grep -vxF "$replaced" | paste -sd,)"
  say "the backups show a failover of$waiting, waiting for ProxWarden or the other nodes"
}

# Whether this node has had quorum alone, and its peer has yet to check for newer copies.
ran_alone() {
  [ -e $record ] && [ -s "$marker" ] &&
    grep -q "[^-0-9A-Za-z]$(cat "$marker").:.*online.:.1" /etc/pve/.members
}

while :; do
  now=$(cut -d. -f1 /proc/uptime)
  pgrep -ax pmxcfs | grep -q -e -l -e -fl && end local mode
  # While pmxcfs restarts, /etc/pve is empty. Quorum is read as startall reads it.
  if [ -L /etc/pve/local ]; then dir=/etc/pve; else dir=/etc/corosync; fi
  if [ ! -e $dir/corosync.conf ]; then status=stand-alone
  elif ! ls -ld /etc/pve/local 2>&1 | grep -q ^lrw; then status=no-quorum
  elif [ "$(nodes 1)" -le "$(nodes 0)" ]; then status=minority
  else status=majority; fi
  [ $status = "$last_status" ] || since=$now heard=$now
  last_status=$status

  if [ $status = stand-alone ]; then
    [ "$${PAIR_VARIABLE}" ] || end no corosync.conf
    answer=$${PAIR_VARIABLE}/${ANSWER_FILE}
    ask ${ANSWER_SECONDS} || end starting guests
  elif [ $status = no-quorum ]; then say waiting for quorum, configs may be outdated
  else
    [ -e $record ] || rm -f ${MARKER_PREFIX}*
    if [ $((now - since)) -lt ${HOLD_SECONDS} ]; then say quorate, waiting ${HOLD_SECONDS} s for current configs
    elif ran_alone; then say ran alone, waiting for ProxWarden on the other node, see proxwarden status
    elif [ $status = minority ]; then ask ${ANSWER_SECONDS} || hold_replaced || end starting guests
    else
      # After a long wait, this node's outdated configs may replace those of the others.
      { [ "$(nodes 0)" != 0 ] && [ -d ${dirname(LONE_RECORD)} ] && ask ${LOOK_SECONDS}; } ||
        { [ "$deadline" ] && hold_replaced; } || end starting guests
    fi
  fi
  sleep 1
done
`;

/**
 * With `-`, a failure of the hold never keeps guests stopped. The unit's own ExecStartPre stays, and runs first. Its
 * ExecStop does not run if the node shuts down during the hold, when some guests may already be running.
 */
const DROP_IN = `[Service]
ExecStartPre=-/bin/sh /etc/${SCRIPT_FILE}
ExecStopPost=-/bin/sh -c "[ -e ${CLEARED_FILE} ] || pvesh --nooutput create /nodes/localhost/stopall"
`;

/** In the order in which they are written. */
export const HOLD_FILES = [
  { name: SCRIPT_FILE, text: SCRIPT },
  { name: HOLD_FILE, text: DROP_IN },
] as const;

/** The shell command, of many lines, that installs the hold on a node. `etc`: a shell word for /etc. */
export function installHoldCommand(etc = '/etc'): string {
  const writes = HOLD_FILES.map(({ name, text }) => `cat >${etc}/${name} <<'END' &&\n${text}END\n`);
  return `mkdir -p ${etc}/${DIRECTORY} &&\n${writes.join('')}systemctl daemon-reload`;
}

export function removeHoldCommand(etc = '/etc'): string {
  return `rm -f ${etc}/${DIRECTORY}/proxwarden-boot-hold.* && systemctl daemon-reload`;
}
