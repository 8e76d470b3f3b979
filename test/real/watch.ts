/** Feeds the observer from a real node's kernel and LXC's runtime files, which stay true when /etc/pve is outdated. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Copy, Observer } from './observer.ts';
import type { Ssh } from './ssh.ts';

/** Prints one line of `VMID,MAC,NAME` words twice a second: the containers whose first interface is up and on a bridge. */
const LIST_FOREVER = `while :; do
  line=
  for link in /sys/class/net/veth*i0; do
    [ -e "$link/master" ] && read -r state <"$link/operstate" && [ "$state" = up ] || continue
    vmid=\${link##*/veth}; vmid=\${vmid%i0}
    while read -r key _ value; do
      case $key in lxc.net.0.hwaddr) mac=$value ;; lxc.uts.name) name=$value ;; esac
    done <"/var/lib/lxc/$vmid/config" && line="$line $vmid,$mac,$name"
  done
  echo "$line" || exit
  sleep 0.5
done`;

/** Reports the node's copies until `signal` aborts, and reconnects whenever the connection ends. */
export async function watch(node: string, ssh: Ssh, observer: Observer, signal: AbortSignal): Promise<void> {
  const parse = (word: string): Copy => {
    const [vmid, mac = '', name = ''] = word.split(',');
    return { node, vmid: Number(vmid), mac, name };
  };
  while (!signal.aborted) {
    await ssh.stream(node, LIST_FOREVER, signal, (line) =>
      observer.report(node, line.split(' ').filter(Boolean).map(parse)),
    );
    // A connected node that ends the session is shutting down or has been reset.
    if (!signal.aborted && !observer.isDisconnected(node)) observer.forget(node);
    await sleep(500);
  }
}
