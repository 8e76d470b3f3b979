/** Errors of real tasks, with and without the words on which ProxWarden branches (docs/dev/proxmox.md, “Error texts”). */

export const TASK_ERRORS = {
  dump: {
    plain: 'job errors',
    timeout:
      "could not activate storage 'nas': nas: error fetching datastores - 500 Can't connect to 10.0.0.9:8007 (Connection timed out)",
    lock: "can't acquire lock '/var/run/vzdump.lock' - got timeout",
  },
  restore: {
    plain: "cfs-lock 'storage-local' error: no quorum!",
    timeout: "can't lock file '/var/lock/pve-manager/pve-storage-local' - got timeout",
    lock: "can't lock file '/var/lock/qemu-server/lock-101.conf' - got timeout",
  },
  start: {
    plain: 'start failed: QEMU exited with code 1',
    timeout: "can't lock file '/var/lock/pve-manager/pve-storage-local' - got timeout",
    lock: "can't lock file '/var/lock/qemu-server/lock-101.conf' - got timeout",
  },
} as const;

export type TaskVerb = keyof typeof TASK_ERRORS;
export type Wording = keyof (typeof TASK_ERRORS)[TaskVerb];
