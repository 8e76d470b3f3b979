/**
 * Finds node resources other than mount points that a container's config uses, and whether they may contain data. Pure.
 */

/** Directories of /dev that contain no disks: graphics, sound, input, serial adapters, USB coordinator sticks … */
const NON_DISK_DEVICES =
  /^\/dev\/(dri|snd|input|serial|bus|net|char|usb|vfio|infiniband|nvidia-caps|dvb|accel|dma_heap|cpu|hugepages|mqueue|pts|shm|fd)(\/|$)/;
const DISK_DEVICES = /^\/dev\/(sd|hd|vd|xvd|nvme\d+n|mmcblk|md|dm-|loop|drbd|rbd|nbd|bcache|zd\d)/;

/** Virtual file systems that the kernel provides. Their content does not survive a reboot. */
const VIRTUAL_FILESYSTEMS =
  /^(proc|sysfs|tmpfs|devtmpfs|devpts|mqueue|hugetlbfs|cgroup2?|securityfs|debugfs|tracefs|configfs|bpf|fusectl)$/;

/** Whether a path in /dev leads to a disk, a partition or a logical volume. */
export function isDiskDevice(path: string): boolean {
  if (NON_DISK_DEVICES.test(path)) return false;
  // A path one directory deeper is an alias of a disk, or a logical volume in the volume group of that name.
  return DISK_DEVICES.test(path) || /^\/dev\/[^/]+\/./.test(path);
}

/**
 * The source of a raw `lxc.mount.entry` line, if it may contain data that is in no backup: a directory, a disk, or a
 * remote export. Null: it only exposes kernel data, or devices other than disks.
 */
export function mountEntryDataSource(entry: string): string | null {
  const [written = '', , type = ''] = entry.trim().split(/\s+/);
  // As in fstab, a space is written as \040.
  const source = written.replaceAll('\\040', ' ');
  if (source === '' || VIRTUAL_FILESYSTEMS.test(type)) return null;
  if (/^\/dev(\/|$)/.test(source)) return isDiskDevice(source) ? source : null;
  // A source without a path and a type belongs to the kernel.
  if (!source.startsWith('/')) return type === 'none' ? null : source;
  return /^\/(proc|sys|run)(\/|$)/.test(source) ? null : source;
}
