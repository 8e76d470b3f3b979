/**
 * Checks a test copy from inside its own network namespace, which is unreachable from outside. Some guests configure an
 * address only on a link with a carrier, so the copy gets one: its link is on no bridge, and the host end neither
 * responds nor forwards (docs/dev/proxmox.md, “Network isolation of test restores”).
 */

import type { InGuestProbe, ShellCommand } from '../model/runtime.ts';

/**
 * Runs a check in the network namespace that `there` enters. Arguments: the parameters of the check method. A plugin
 * runs without root privileges.
 */
export const CHECK_FUNCTION = `
ask_there() {
  case $how in
    ping) if there ping -c 1 -W 3 "$1" >/dev/null 2>&1; then echo open; else echo 'closed no response'; fi ;;
    exec)
      [ -x "$1" ] || { echo "closed $1 not found on $node"; return; }
      said=$(there setpriv --reuid=65534 --regid=65534 --clear-groups timeout 30 "$@" 2>&1 </dev/null)
      code=$?
      if [ "$code" -le 1 ]; then echo open; else echo "closed exit $code: $said" | head -n 1; fi
      ;;
    *) there perl -e "$program" "$how" "$@" ;;
  esac
}
`;

/** Arguments: the vmid, the program below, the check method, and its parameters. */
export const CHECK_CONTAINER_SCRIPT = `
vmid=$1 program=$2 how=$3
shift 3
case $vmid in 999[0-9][0-9][0-9][0-9][0-9][0-9]) ;; *) refuse "CT $vmid is not a test copy" ;; esac
pid=$(lxc-info -n "$vmid" -p -H 2>/dev/null)
[ "\${pid:-0}" -gt 0 ] 2>/dev/null || refuse "CT $vmid is not running on $node"
for link in $(ip -o link | sed -n "s/^[0-9]*: \\\\(veth\${vmid}i[0-9]*\\\\)[@:].*/\\\\1/p"); do
  case $(ip -o link show dev "$link") in
    *" master "*) refuse "$link of the test copy is attached to a bridge" ;;
    *,UP*) continue ;;
  esac
  four=/proc/sys/net/ipv4/conf/$link six=/proc/sys/net/ipv6/conf/$link
  echo 8 >"$four/arp_ignore" && echo 0 >"$four/forwarding" || refuse "cannot isolate $link"
  [ ! -d "$six" ] || echo 1 >"$six/disable_ipv6" || refuse "cannot isolate $link"
  ip link set dev "$link" up
done
there() { nsenter -t "$pid" -n "$@"; }
${CHECK_FUNCTION}
ask_there "$@"
ended $?
`;

/** The time limit for a request and its response. */
const TIMEOUT_SECONDS = 10;

/** Every node has Perl with these modules, since Proxmox VE itself is written in it. Certificates are not checked. */
export const CHECK_PROGRAM = `
use strict;
use IO::Socket::IP;
use MIME::Base64;
use Socket;
my ($how, $host, $port, $name, $send) = @ARGV;
my ($state, $got) = ('closed no response', '');
sub done { print "$state\\n", encode_base64($got, ''), "\\n"; exit 0 }
$SIG{ALRM} = \\&done;
$SIG{PIPE} = 'IGNORE';
alarm ${TIMEOUT_SECONDS};
my $type = $how eq 'udp' ? SOCK_DGRAM : SOCK_STREAM;
my $socket = IO::Socket::IP->new(PeerHost => $host, PeerPort => $port, Type => $type);
if (!$socket) { $state = "closed $@"; done() }
if ($how eq 'tls') {
  require IO::Socket::SSL;
  my %name = $name eq '' ? () : (SSL_hostname => $name);
  if (!IO::Socket::SSL->start_SSL($socket, SSL_verify_mode => 0, %name)) { $state = 'closed no TLS'; done() }
}
$state = 'open';
my $bytes = decode_base64($send);
done() if $bytes eq '';
$socket->syswrite($bytes);
while (length($got) < 262144 && $socket->sysread(my $part, 65536)) { $got .= $part; last if $how eq 'udp' }
done();
`;

export function askArguments({ vmid, ask }: Extract<ShellCommand, { kind: 'ask-copy' }>): string[] {
  return [String(vmid), CHECK_PROGRAM, ...checkArguments(ask)];
}

/** The check method and its parameters. */
export function checkArguments(ask: InGuestProbe): string[] {
  switch (ask.how) {
    case 'exec':
      return [ask.how, ask.path, ...ask.args];
    case 'ping':
      return [ask.how, ask.host];
    case 'tcp':
    case 'tls':
    case 'udp':
      return [ask.how, ask.host, String(ask.port), ask.name, ask.send];
  }
}
