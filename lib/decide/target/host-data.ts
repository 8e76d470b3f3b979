/** Finds other parts of a node that a container's config uses, beside its mount points, and whether they may hold data. Pure. */

/** Folders of /dev whose entries are no disks: graphics, sound, input, serial adapters, USB sticks of a coordinator … */
const NON_DISK_DEVICES =
  /^\/dev\/(dri|snd|input|serial|bus|net|char|usb|vfio|infiniband|nvidia-caps|dvb|accel|dma_heap|cpu|hugepages|mqueue|pts|shm|fd)(\/|$)/;
const DISK_DEVICES = /^\/dev\/(sd|hd|vd|xvd|nvme\d+n|mmcblk|md|dm-|loop|drbd|rbd|nbd|bcache|zd\d)/;

/** File systems that the kernel makes by itself. Nothing in them outlives a boot. */
const VIRTUAL_FILESYSTEMS =
  /^(proc|sysfs|tmpfs|devtmpfs|devpts|mqueue|hugetlbfs|cgroup2?|securityfs|debugfs|tracefs|configfs|bpf|fusectl)$/;

/** Whether a path in /dev leads to a disk, a partition or a logical volume. */
export function isDiskDevice(path: string): boolean {
  if (NON_DISK_DEVICES.test(path)) return false;
  // A path one folder deeper is another name of a disk, or a volume of the group that the folder is named after.
  return DISK_DEVICES.test(path) || /^\/dev\/[^/]+\/./.test(path);
}

/**
 * The source of a raw `lxc.mount.entry` line, if it may hold data that no backup holds: a folder, a disk, or another machine's
 * export. null: it only shows the kernel's own data, or devices that are no disks.
 */
export function mountEntryDataSource(entry: string): string | null {
  const [written = '', , type = ''] = entry.trim().split(/\s+/);
  // As in fstab, a blank is written as \040.
  const source = written.replaceAll('\\040', ' ');
  if (source === '' || VIRTUAL_FILESYSTEMS.test(type)) return null;
  if (/^\/dev(\/|$)/.test(source)) return isDiskDevice(source) ? source : null;
  // A source without a path and a type belongs to the kernel.
  if (!source.startsWith('/')) return type === 'none' ? null : source;
  return /^\/(proc|sys|run)(\/|$)/.test(source) ? null : source;
}
