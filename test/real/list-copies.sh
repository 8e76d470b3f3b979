#!/bin/bash
# Runs on a node. Prints `MICROSECONDS VMID,KIND,NAME,MAC… …` twice a second: the guests with an interface on a bridge.
# It reads the kernel and the runtime files of LXC and QEMU, which stay true when /etc/pve is outdated.
# With `record`, the output is a file, and each change is flushed so that it survives a power cut.
# Tests put a node's files below $ROOT.

shopt -s nullglob

container() {
  local key value name='' macs=''
  while read -r key _ value; do
    case $key in lxc.net.*.hwaddr) macs+=,$value ;; lxc.uts.name) name=$value ;; esac
  done <"$ROOT/var/lib/lxc/$1/config" && line+=" $1,container,$name$macs"
}

vm() {
  local pid words word previous='' name='' macs=''
  read -r pid <"$ROOT/run/qemu-server/$1.pid"
  mapfile -d '' words <"$ROOT/proc/$pid/cmdline" || return
  for word in "${words[@]}"; do
    [[ $previous == -name ]] && name=${word%%,*}
    [[ $previous == -device && $word =~ ,mac=([0-9A-Fa-f:]{17}) ]] && macs+=,${BASH_REMATCH[1]}
    previous=$word
  done
  line+=" $1,vm,${name// /-}$macs"
}

while :; do
  line='' listed=' '
  for link in "$ROOT"/sys/class/net/{veth,tap}[0-9]*i[0-9]*; do
    [[ -e $link/master && ${link##*/} =~ ^(veth|tap)([0-9]+)i ]] || continue
    kind=${BASH_REMATCH[1]} vmid=${BASH_REMATCH[2]}
    [[ $listed == *" $vmid "* ]] && continue
    if [[ $kind == veth ]]; then
      read -r state <"$link/operstate" && [[ $state == up ]] && container "$vmid" && listed+="$vmid "
    else
      # A tap is up and on its bridge even with `link_down=1`, and while a stopped VM is backed up. Neither sends a frame.
      read -r frames <"$link/statistics/rx_packets" && ((frames > 0)) && vm "$vmid" && listed+="$vmid "
    fi
  done 2>/dev/null
  echo "${EPOCHREALTIME/[.,]/}$line" || exit
  [[ $1 == record && $line != "$flushed" ]] && sync -d /proc/$$/fd/1 && flushed=$line
  sleep 0.5
done
