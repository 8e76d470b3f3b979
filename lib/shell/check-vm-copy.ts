/**
 * Checks a virtual machine's test copy at its real address, while the original is using the same address. The copy's
 * network interfaces move from their bridges to a network namespace, and only then get a carrier (docs/dev/proxmox.md,
 * “Network isolation of test restores”). The copy's config keeps `link_down=1`, so that the machine stays isolated if
 * it is started again.
 */

import { isIPv6 } from 'node:net';
import type { ShellCommand } from '../model/runtime.ts';
import { CHECK_FUNCTION, CHECK_PROGRAM, checkArguments } from './check-container-copy.ts';

const NAMESPACE = `
vmid=$1
case $vmid in 999[0-9][0-9][0-9][0-9][0-9][0-9]) ;; *) refuse "VM $vmid is not a test copy" ;; esac
space=pw$vmid
there() { nsenter --net="/run/netns/$space" "$@"; }
cards() { "$@" ip -o link | sed -n "s/^[0-9]*: \\\\(tap\${vmid}i[0-9]*\\\\)[@:].*/\\\\1/p"; }
`;

/**
 * Arguments: the vmid, address pairs (the copy's and one for the node's side), two programs, the check method, and its
 * parameters. An interface that moves into a namespace leaves its bridge, including a Proxmox firewall bridge.
 */
export const CHECK_VM_SCRIPT = `${NAMESPACE}
pairs=$2 program=$3 leasing=$4 how=$5
shift 5
leased=$(echo "$pairs" | tr ' ' '\\n' | grep -m 1 -v :)
[ -e "$root/nodes/$node/qemu-server/$vmid.conf" ] || refuse "VM $vmid is not on $node"
[ -e "/run/netns/$space" ] || ip netns add "$space" || refuse "cannot create a network namespace on $node"
for card in $(cards); do
  ip link set dev "$card" netns "$space" || refuse "cannot detach $card from its bridge"
done
[ -n "$(cards there)" ] || refuse "VM $vmid is not running on $node, or has no network interface"
there ip link set dev lo up
for card in $(cards there); do
  case $(there ip -o link show dev "$card") in *,UP*) continue ;; esac
  # pvesh succeeds even if the monitor command fails, so check its output.
  said=$(pvesh create "/nodes/$node/qemu/$vmid/monitor" --command "set_link net\${card#tap"$vmid"i} on" 2>&1) &&
    ! echo "$said" | grep -qi '^error' || refuse "cannot bring up the link of $card: $(echo "$said" | head -n 1)"
  # Proxmox VE disables IPv6 on the host side of the interface.
  there sh -c 'cd /proc/sys/net/ipv6/conf 2>/dev/null && echo 0 >"$1/disable_ipv6"' sh "$card"
  there ip link set dev "$card" up
  for pair in $pairs; do
    case $pair in *:* | "$leased") ;; *) continue ;; esac
    setsid nsenter --net="/run/netns/$space" perl -e "$leasing" "$card" "\${pair%/*}" "\${pair#*/}" </dev/null >/dev/null 2>&1 &
  done
done
${CHECK_FUNCTION}
for card in $(cards there); do
  for pair in $pairs; do
    case $pair in *:*) bits=128 now=nodad ;; *) bits=32 now= ;; esac
    there ip addr replace "\${pair#*/}/$bits" dev "$card" $now
    there ip route replace "\${pair%/*}/$bits" dev "$card" src "\${pair#*/}"
  done
  answer=$(ask_there "$@")
  case $answer in open* | *refused*) break ;; esac
done
printf '%s\\n' "$answer"
ended 0
`;

/** Argument: the vmid. An interface in the namespace means that the machine is still running. */
export const REMOVE_NAMESPACE_SCRIPT = `${NAMESPACE}
[ -e "/run/netns/$space" ] || ended 0
[ -z "$(cards there)" ] || refuse "VM $vmid is still running on $node"
for pid in $(ip netns pids "$space"); do kill "$pid"; done
ip netns del "$space" 2>&1
ended $?
`;

/** The DHCP program exits after this time. No test takes longer. */
const DHCP_LIFETIME_SECONDS = 1_800;

/**
 * Leases the check's target address to a machine that uses DHCP (RFC 2131). The network's real server reserves that
 * address for the machine's MAC address, but is unreachable from here. For an IPv6 address the program advertises the
 * prefix every second, as a router does (RFC 4861), and the machine derives its usual address from it. 25 is
 * SO_BINDTODEVICE, 18 is IPV6_MULTICAST_HOPS.
 */
const DHCP_PROGRAM = `
use strict;
use Socket;
use IO::Socket::INET;
my $card = $ARGV[0];
alarm ${DHCP_LIFETIME_SECONDS};
if ($ARGV[1] =~ /:/) {
  my $prefix = substr(Socket::inet_pton(AF_INET6, $ARGV[1]), 0, 8) . "\\0" x 8;
  socket(my $router, AF_INET6, SOCK_RAW, 58) or exit 1;
  setsockopt($router, SOL_SOCKET, 25, "$card\\0") or exit 1;
  setsockopt($router, 41, 18, 255) or exit 1;
  my $said = pack('C2nC2nN2', 134, 0, 0, 64, 0, 0, 0, 0) . pack('C4N3', 3, 4, 64, 0xc0, 86400, 86400, 0) . $prefix;
  my $all = Socket::pack_sockaddr_in6(0, Socket::inet_pton(AF_INET6, 'ff02::1'));
  while (1) { send($router, $said, 0, $all); sleep 1 }
}
my ($given, $own) = map { inet_aton($_) } @ARGV[1, 2];
my $socket = IO::Socket::INET->new(Proto => 'udp', LocalPort => 67, Broadcast => 1) or exit 1;
setsockopt($socket, SOL_SOCKET, 25, "$card\\0") or exit 1;
while (defined recv($socket, my $asked, 1500, 0)) {
  my ($rest, %option) = substr($asked . "\\0" x 240, 240);
  while ($rest =~ s/^\\0*([^\\0\\xff])(.)//s) { $option{ord $1} = substr($rest, 0, ord $2, '') }
  my $kind = ord($option{53} // "\\0");
  next unless $kind == 1 || $kind == 3;
  # DHCPOFFER, DHCPACK, or DHCPNAK if the client requests another address.
  my $said = $kind == 1 ? 2 : ($option{50} // $given) eq $given ? 5 : 6;
  my $answer = "\\2\\1\\6\\0" . substr($asked, 4, 4) . "\\0\\0" . substr($asked, 10, 2) . "\\0" x 4 .
    ($said == 6 ? "\\0" x 4 : $given) . $own . "\\0" x 4 . substr($asked, 28, 16) . "\\0" x 192 . "c\\x82Sc" .
    "\\x35\\1" . chr($said) . "\\x36\\4$own" . ($said == 6 ? '' : "\\x33\\4" . pack('N', 86400) . "\\1\\4\\xff\\xff\\xff\\0") . "\\xff";
  send($socket, $answer, 0, sockaddr_in(68, INADDR_BROADCAST));
}
`;

export function vmCheckArguments({
  vmid,
  addresses,
  ask,
}: Extract<ShellCommand, { kind: 'ask-vm' }>): string[] {
  const pairs = addresses.map((address) => `${address}/${adjacentAddress(address)}`);
  return [String(vmid), pairs.join(' '), CHECK_PROGRAM, DHCP_PROGRAM, ...checkArguments(ask)];
}

/**
 * The address for the node's side. It lies in every subnet of the copy's own address, and is never the first or the
 * last one of a subnet, since only the last two bits differ, and are 01 or 10.
 */
export function adjacentAddress(address: string): string {
  const radix = isIPv6(address) ? 16 : 10;
  const [last = ''] = /[^.:]*$/.exec(address) ?? [];
  const value = Number.parseInt(last || '0', radix);
  const other = value + ([1, 1, -1, -1][value % 4] ?? 0);
  return `${address.slice(0, address.length - last.length)}${other.toString(radix)}`;
}
