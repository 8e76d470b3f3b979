/** Explains PVE's error messages in responses and task logs, and suggests a fix. */

/** `meaning` null: PVE's own message is clear. `$1` stands for the pattern's first capture group. */
type Entry = readonly [pattern: RegExp, meaning: string | null, advice?: string];

/** The first matching entry applies. Messages without a recording are marked. */
const KNOWN_ERRORS: readonly Entry[] = [
  [
    /no quorum|unable to open file '\/etc\/pve\/.*Permission denied/i,
    'the node has no quorum, so nothing can be written in its cluster',
    '`pvecm status` there shows the votes; wait until enough nodes are back',
  ],
  [/(?:CT|VM) (\d+) already exists on node '([^']+)'/, 'vmid $1 is taken: its configuration is on $2'],
  [/(?:CT|VM) (\d+) already exists/, 'vmid $1 is taken'],
  [
    /powerdown failed/,
    'its system did not shut down in time',
    'let it obey the power button (ACPI), or install qemu-guest-agent in it; or shut it down yourself, then ask again',
  ],
  [/VM is paused - cannot shutdown/, 'somebody has paused it', '`qm resume VMID` on its node lets it go on'],
  [/already running/, 'it runs already'],
  [/(?:CT|VM) \d+ not running$/, 'it does not run'],
  [
    /can't overwrite running container/,
    'a container with that vmid runs on the target',
    'look what it is before anything else',
  ],
  [
    /VM is locked \(suspended\)/,
    'it is hibernated, and can be neither backed up nor stopped',
    '`qm resume VMID` on its node wakes it',
  ],
  [
    /VM is locked \((\w+)\)/,
    'it is locked: a $1 works on it, or was cut off while it did',
    'look at the task list of its node; if none is running, `qm unlock VMID` there frees it',
  ],
  [
    /is locked \((\w+)\)/,
    'it is locked: a $1 works on it, or was cut off while it did',
    'look at the task list of its node; if none is running, `pct unlock VMID` there frees it',
  ],
  [
    /protection mode enabled/,
    'it is protected against removal',
    '`pct set VMID --protection 0` on its node takes that off',
  ],
  [/container is running/, 'it runs', 'stop it first'],
  [
    /Configuration file 'nodes\/([^/]+)\/qemu-server\/(\d+)\.conf' does not exist/,
    'there is no virtual machine $2 on $1',
    'it was removed or moved: `pvesh get /cluster/resources --type vm` shows where it is',
  ],
  [
    /Configuration file 'nodes\/([^/]+)\/lxc\/(\d+)\.conf' does not exist/,
    'there is no container $2 on $1',
    'it was removed or moved: `pvesh get /cluster/resources --type vm` shows where it is',
  ],
  [/unable to find VM '(\d+)'/, 'there is no guest $1 on that node'],
  [
    /cannot remove protected volume/,
    'that backup is protected',
    'take its protection off first, if nobody needs it any more',
  ],
  [
    /storage '([^']+)' is disabled/,
    'storage $1 is disabled',
    '`pvesm set $1 --disable 0` enables it, or name another one in the inventory',
  ],
  [
    /storage '([^']+)' is not available on node '([^']+)'/,
    'storage $1 is not set up for $2',
    'add the node to the storage (`pvesm set $1 --nodes …`), or name another one in the inventory',
  ],
  [
    /directory is expected to be a mount point but is not mounted: '([^']+)'/,
    'its share is not mounted on $1',
    'see whether the NAS is up and the node reaches it',
  ],
  [
    /storage '([^']+)' does not support container directories/,
    'storage $1 may not hold containers',
    'allow it (content `rootdir`), or name another one as failover.restoreStorage',
  ],
  [
    /storage '([^']+)' does not exist|(No such storage)/,
    'there is no such storage',
    'compare the inventory with `pvesm status`',
  ],
  // Proxmox Backup Server (recordings/pbs).
  [
    /([\w-]+): error fetching datastores - fingerprint '([^']+)' not verified/,
    'the backup server of storage $1 shows another certificate than the cluster knows',
    'if `proxmox-backup-manager cert info` there shows this fingerprint, it was renewed: `pvesm set $1 --fingerprint $2`',
  ],
  [
    /([\w-]+): error fetching datastores - .*\((?:Connection refused|Connection timed out|No route to host)\)/,
    'the backup server of storage $1 does not answer',
    'see whether it is up, and whether the node reaches its port 8007',
  ],
  [
    /datastore '([^']+)' is unavailable: (\S+) maintenance mode/,
    'datastore $1 is in maintenance ($2)',
    '`proxmox-backup-manager datastore update $1 --delete maintenance-mode` on the backup server ends it',
  ],
  [
    /error listing snapshots - 400 Bad Request/,
    'the backup server lists nothing: its datastore may be offline for maintenance',
    '`proxmox-backup-manager datastore list` there shows it',
  ],
  [
    /^(?:.*: )?(?:500 )?400 Bad Request/,
    'the backup server takes no changes: its datastore may be read-only for maintenance',
    '`proxmox-backup-manager datastore list` there shows it',
  ],
  [
    /missing permissions 'Datastore\.Backup' on '([^']+)'|^(?:.*: )?(?:500 )?403 Forbidden/,
    'the cluster’s user of the backup server may not make backups there',
    'give it the role DatastorePowerUser on the datastore (Configuration → Access Control there)',
  ],
  [
    /missing Datastore\.Modify\|Datastore\.Prune on (\S+)/,
    'the cluster’s user of the backup server may not remove backups there',
    'give it the role DatastorePowerUser on $1 (Configuration → Access Control there)',
  ],
  [
    /no permissions on (\/datastore\/\S+)/,
    'the cluster’s user of the backup server may see its backups there, and not read them',
    'give it the role DatastorePowerUser on $1 (Configuration → Access Control there)',
  ],
  [
    /client error \(Connect\)/,
    'the node does not reach the backup server, or refuses its certificate',
    '`pvesm status` on the node says which',
  ],
  [/HTTP\/2\.0 connection failed/, 'the backup server went away in the middle'],
  [
    /while reading snapshot 'BackupDir/,
    'that backup is still being written, or was never finished',
    '`proxwarden backup list` shows the others',
  ],
  [
    /reading file ".*\/\.chunks\/.*" failed|Failed to parse chunk/,
    'a part of that backup is missing or damaged on the backup server',
    'choose another backup',
  ],
  [
    /inserting chunk on store '([^']+)' failed.*No space left/,
    'datastore $1 is full',
    'give it room: removed backups free theirs only with the first garbage collection a day later',
  ],
  [
    /is not online|unable to activate storage|could not activate storage/,
    'that storage cannot be used at the moment',
    '`pvesm status` on the node shows what is wrong with it',
  ],
  [
    /volume '([^:']+:backup\/[^']+)' does not exist/,
    'that backup is gone from its storage',
    '`proxwarden backup list` shows those that are there',
  ],
  [
    /volume '([^']+-disk-[^']+)' does not exist/,
    'its disk $1 is gone',
    'restore it from a backup: `proxwarden restore`',
  ],
  [/interrupted by signal|received interrupt/, 'it was stopped, by a person or with its node'],
  [
    /unable to parse (?:directory )?volume name/,
    'that is not the name of a backup',
    '`proxwarden backup list` shows them',
  ],
  [
    /bridge '([^']+)' does not exist/,
    'the node has no bridge $1',
    'create it there, or take the node out of its nodes',
  ],
  [
    /can't acquire lock '\/var\/run\/vzdump\.lock'/,
    'another backup runs on that node',
    'wait until it has ended',
  ],
  // Messages of programs in a task's log; unmeasured, taken from user reports.
  [
    /\/dump\/.*(?:Cannot open|Cannot mkdir|cannot create).*Permission denied|\.tmp.*Permission denied/,
    'the backup storage does not let the container’s root write its temporary files',
    '`tmpdir: /var/tmp` in /etc/vzdump.conf of its node puts them on a local disk',
  ],
  [
    /backup owner check failed \(([^ ]+) != ([^)]+)\)/,
    'its backups on the Proxmox Backup Server belong to $2, not to $1',
    'there, Datastore → Content → Change owner of that group',
  ],
  [
    /backup owner check failed!/,
    'that backup on the Proxmox Backup Server belongs to another of its users',
    'there, Datastore → Content → Change owner of that group',
  ],
  [
    /new([ug])idmap: \1id range .* not allowed/,
    'its node does not let containers use the ids that its map names',
    'take the lines of /etc/subuid and /etc/subgid over from the node of the original',
  ],
  [
    /Cannot change ownership to uid (\d+), gid (\d+): Invalid argument/,
    'it holds files of uid $1 and gid $2, which its map of ids lacks',
    'failover.restoreVia: shell keeps the original’s map (`lxc.idmap`)',
  ],
  // unmeasured: Proxmox's source, down to the next such line.
  [
    /MTU size '(\d+)' is bigger than bridge MTU '(\d+)'/,
    'its network card has an MTU of $1, and the bridge of that node one of $2',
    'give the bridges of all nodes the same MTU',
  ],
  [
    /guest ID (\d+) (?:was used before|is (?:not )?below the \w+ boundary)/,
    'the datacenter’s options let no new guest have the vmid $1',
    'take `enforce` out of `next-id` there (/etc/pve/datacenter.cfg)',
  ],
  [
    /can't lock file '[^']*pve-config-(\d+)\.lock' - got timeout/,
    'something else is at work on CT $1',
    'the task list of its node shows what; try again when that has ended',
  ],
  [
    /can't lock file '[^']*qemu-server\/lock-(\d+)\.conf' - got timeout/,
    'something else is at work on VM $1',
    'the task list of its node shows what; try again when that has ended',
  ],
  [/got lock request timeout/, 'another change held the lock for too long'],
  [
    /hostname lookup '([^']+)' failed/,
    'the cluster has no node of the name $1',
    'compare the inventory with `pvecm nodes`',
  ],
  [/resource ID '[^']+' already defined/, 'it is under HA already'],
  [/no such resource|not HA managed/, 'it is not under HA'],
  [/used in HA resources/, 'it is under HA', 'remove its HA entry first'],
  [
    /no such task|unable to parse worker upid/,
    'the node does not know that task',
    'its log is in /var/log/pve/tasks of the node that ran it, if that is another one',
  ],
  [
    /detected modified configuration|checksum missmatch/,
    'somebody else changed the configuration at the same moment',
  ],
  // unmeasured: Proxmox's source, down to the one about external sources.
  [
    /restoring '(\w+)' to (\w+) mount is only possible for root/,
    'no token can restore $1: it is a $2 mount',
    'failover.restoreVia: shell, or failover.acceptLoss: [$1] for a copy without it',
  ],
  [
    /unable to detect disk size - please specify (\w+)/,
    'the archived configuration names no size for $1',
    '`pct rescan` on the node of the original writes it down; then make a new backup',
  ],
  [
    /rootfs configuration could not be recovered|restoring rootfs to \w+ mount/,
    'the archived configuration names no root disk that could be made anew',
    'restore it by hand, with --rootfs',
  ],
  [
    /refusing to restore privileged container backup from external source/,
    'a privileged container is only restored from Proxmox’s own kinds of storage',
    'take another backup.storage, or make the container unprivileged',
  ],
  [
    /(?:changing feature flags.*|mount point type \w+ is )only allowed for root/,
    'only root@pam may do that, no token can',
    'failover.restoreVia: shell',
  ],
  [
    /Only root may use this option|only allowed for root/,
    'only root@pam may do that, no token can',
    'restore it by hand with `pct restore`',
  ],
  [
    /Method '.*' not implemented|method '.*' not available/,
    'this Proxmox VE version has no such call',
    'Proxmox VE 8 or newer is needed',
  ],
  [
    /Parameter verification failed/,
    'this Proxmox VE does not take the call as ProxWarden makes it',
    'please report it, with the version of both',
  ],
];

/**
 * Explains a refusal or a log line: its meaning, PVE's own message in parentheses, and advice after a dash. `about`:
 * the subject that failed, which supplies the vmid for suggested commands.
 */
export function explainPveError(serverText: string, about: string): string {
  const [, kindLabel, vmid = 'VMID'] = /(CT|VM) (\d+)/.exec(about) ?? [];
  for (const [pattern, meaning, advice] of KNOWN_ERRORS) {
    const match = pattern.exec(serverText);
    if (match === null) continue;
    const filled = (text: string): string =>
      text.replace('VMID', vmid).replaceAll(/\$(\d)/g, (_, group: string) => match[Number(group)] ?? '');
    const what = meaning === null ? serverText : `${filled(meaning)} (${serverText})`;
    if (advice === undefined) return what;
    return `${what} — ${kindLabel === 'VM' ? filled(advice).replaceAll('`pct ', '`qm ') : filled(advice)}`;
  }
  return serverText;
}
