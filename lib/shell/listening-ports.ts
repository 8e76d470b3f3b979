/** The script that lists the TCP ports of a container. It runs nothing inside, and follows the preamble of scripts.ts. */

/** Argument: the vmid. State 0A is LISTEN. A kernel without IPv6 lacks the second file. */
export const LIST_PORTS_SCRIPT = `
pid=$(lxc-info -n "$1" -p -H 2>/dev/null)
[ "\${pid:-0}" -gt 0 ] 2>/dev/null || refuse "CT $1 is not running on $node"
cat "/proc/$pid/net/tcp" "/proc/$pid/net/tcp6" 2>/dev/null | awk '$4 == "0A" { print $2 }'
ended 0
`;

/** 127.0.0.0/8, the same mapped to IPv6, and ::1, in the kernel's little-endian words. */
const LOOPBACK = /^(?:(?:0{16}FFFF0000)?\w{6}7F|0{24}01000000)$/;

/** The ports that other hosts may reach, in ascending order. */
export function parseListeningPorts(output: string): number[] {
  const ports = [...output.matchAll(/^([\dA-F]+):([\dA-F]{4})$/gm)].flatMap(([, address = '', port = '']) =>
    LOOPBACK.test(address) ? [] : Number.parseInt(port, 16),
  );
  return [...new Set(ports)].toSorted((a, b) => a - b);
}
