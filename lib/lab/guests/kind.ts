/** The two kinds of guests, and Proxmox's naming for each kind. */
export type Kind = 'lxc' | 'qemu';

export const KINDS = {
  lxc: { word: 'CT', folder: 'lxc', tasks: 'vz', ha: 'ct', name: 'hostname', content: 'rootdir' },
  qemu: { word: 'VM', folder: 'qemu-server', tasks: 'qm', ha: 'vm', name: 'name', content: 'images' },
} as const;

/** The name of a guest in lists, also for a guest without a name. */
export function nameOf(kind: Kind, vmid: number, values: ReadonlyMap<string, string>): string {
  return values.get(KINDS[kind].name) ?? (kind === 'lxc' ? `CT${vmid}` : `VM ${vmid}`);
}

/** `nodes/pve1/qemu-server/201.conf` */
export function configPath(kind: Kind, node: string, vmid: number): string {
  return `nodes/${node}/${KINDS[kind].folder}/${vmid}.conf`;
}

/** The lock file that is held while a guest is started, stopped or changed. */
export function lockFile(kind: Kind, vmid: number): string {
  return kind === 'lxc' ? `/run/lock/lxc/pve-config-${vmid}.lock` : `/var/lock/qemu-server/lock-${vmid}.conf`;
}

/** Parses the path of a config; null for any other file. */
export function parseConfigPath(path: string): { kind: Kind; node: string; vmid: number } | null {
  const [, node = '', folder, vmid] = /^nodes\/([^/]+)\/(lxc|qemu-server)\/(\d+)\.conf$/.exec(path) ?? [];
  return vmid === undefined ? null : { kind: folder === 'lxc' ? 'lxc' : 'qemu', node, vmid: Number(vmid) };
}
