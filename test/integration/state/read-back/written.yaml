# What ProxWarden writes down and a later run looks for: names of steps in journals (by the kind of their operation), steps whose
# notes begin with "warning:", sentences in the notes of containers, comments of HA entries. A `*` stands for what differs.
# A line is never changed or taken away: journals and clusters of users have it. What is new is written beside it.
# Behind each is the scenario that shows it, or the file that has it. RECORD=1 npm test -- scenarios/scenarios adds what is new.
'HA: ProxWarden guard, *: keeps the original down while its copy is in use': node-dies
'backup: backup': cleanup
'cleanup: delete *': cleanup
'cleanup: note its home': cleanup
'drill: delete': drill-cut-off
'drill: first answer': drill-due
'drill: kept': drill-answers
'drill: restore': drill-cut-off
'drill: start': drill-cut-off
'drill: stays up': drill-cut-off
'drill: stop': drill-cut-off
'failover: backup copy': node-dies
'failover: backup source': planned-move
'failover: check config': same-vmid
'failover: clear away #*': api-errors-mid-failover
'failover: fence * #*': copy-used-by-hand
'failover: fence *': node-dies
'failover: guard older copies': cleanup
'failover: hooks after': node-dies
'failover: hooks before': node-dies
'failover: lift protection': node-dies
'failover: lower expected votes': rehearse
'failover: move config': same-vmid
'failover: onboot': node-dies
'failover: preflight': node-dies
'failover: protect backup': node-dies
'failover: prove': node-dies
'failover: restore #*': api-errors-mid-failover
'failover: remove unused copy on *': lib/act/failover/unused-copies.ts
'failover: restore': node-dies
'failover: retire': node-dies
'failover: source stays stopped': planned-move-stopped
'failover: start #*': copy-never-answers
'failover: start': node-dies
'failover: stop copy #*': copy-never-answers
'failover: stop source': planned-move
'failover: take over': planned-move-stopped
'failover: target #*': api-errors-mid-failover
'failover: undo: config': same-vmid-node-returns
'failover: undo: copy': api-errors-mid-failover
'failover: undo: fence': interrupted-failback-older-copy
'failover: undo: guard': api-errors-mid-failover
'failover: undo: protection': good-backup-first
'failover: undo: source': backup-storage-full
'failover: undo: vmid': lib/act/failover/rollback.ts
'failover: verify #*': copy-never-answers
'failover: verify': node-dies
'failover: wait for turn': batch-over-runs
'notes: a standby of *, restored from *': standby-refresh
'notes: copy of * (was *), restored by * from *': node-dies
"notes: superseded by *'s copy made by *; it must not be started.": planned-move
'notes: superseded by CT * on * (*); it must not be started.': copy-never-answers
'notes: the failover * of * came to nothing; this is the current copy.': old-move-given-up
'notes: the failover * of * was undone; this is the current copy.': started-by-hand-mid-restore
'prune: lift protection': protection-lifted
'prune: remove *': backup-prune
'reconcile: bring its line up to date': lib/act/original/migrated.ts
'reconcile: delete': cut-restore-cleared
'reconcile: lxc-stop * on *': orphan-stopped
'reconcile: move config back': lib/act/original/leftovers.ts
'reconcile: onboot off': rehearse
'reconcile: onboot': copy-never-answers
'reconcile: put back': old-move-given-up
'reconcile: reboot *': orphan-rebooted
'reconcile: remove copy': lib/act/original/leftovers.ts
'reconcile: remove guard before the stop': rehearse
'reconcile: remove guard': rehearse
'reconcile: stop original': rehearse
'reconcile: unlock': cut-backup-unlocked
'rehearsal: back it up': rehearse
'rehearsal: come back': rehearse
'rehearsal: cut the power': rehearse
'rehearsal: delete CT *': rehearse
'rehearsal: last look': rehearse
'rehearsal: look ahead': rehearse
'rehearsal: make a container': rehearse
'rehearsal: power again': rehearse
'rehearsal: remove backups': rehearse
'rehearsal: shut down CT * (*)': rehearse
'rehearsal: start CT * (*)': rehearse-stuck-plug
'rehearsal: start it': rehearse
'rehearsal: stay down': rehearse
'rehearsal: stop CT *': rehearse
'restart: start': backup-storage-full
'restart: stop': backup-storage-full
'restart: verify': backup-storage-full
'restore: restore': restore-damaged
'restore: start': lib/act/copy/restore/manual-restore.ts
'restore: undo: copy': lib/act/copy/restore/manual-restore.ts
'restore: verify': lib/act/copy/restore/manual-restore.ts
'standby: delete CT *': standby-tested
'standby: read back': standby
'standby: restore': standby
'start: start': node-rebooted-by-hand
'start: verify': node-rebooted-by-hand
'start: wait for turn': power-cut-in-order
'warning of backup copy': protection-lifted
'warning of hooks after': hook-stops-it
'warning of lift protection': protection-lifted
'warning of protect backup': protection-limit
'warning of retire': guard-refused
'standby: * stays: *': lib/features/standby/act/remove.ts
'reconcile: watchdog': rehearse
'rehearsal: wait for the watchdog': rehearse-armed-watchdog
'failover: backup while it runs': pbs-refuses-backups
'failover: wait for backup': move-behind-a-backup
'notes: web runs here again: * has given up its copies, which never answered.': good-backup-first
'failover: wait for needs': needs-in-vain
'start: wait for needs': needs-after-a-power-cut
'failover: remove kept copy': kept-copy-makes-room
'standby: delete VM *': vm-standby
'notes: superseded by VM * on pve* (*); it must not be started.': vm-two-nodes
'notes: home runs here again: * has given up its copies, which never answered.': vm-no-copy-answers
'failover: clear restore #*': vm-restore-breaks-off
'reconcile: switch off': vm-backup-killed
'warning of clear restore #*': vm-target-dies-mid-restore-no-shell
'rehearsal: shut down VM * (home)': vm-rehearse
'drill: remove network': vm-drill-shell
'warning of delete': vm-target-dies-mid-test
'warning of delete VM *': vm-target-dies-mid-test
'rehearsal: make a virtual machine': vm-rehearse-own-machine
'rehearsal: delete VM *': vm-rehearse-own-machine
'rehearsal: stop VM *': vm-rehearse-own-machine
'restore: onboot': restore-start-beside-stopped
'failover: remove guard before the stop': outdated-qdevice-lost-from-backup
'failover: stop original': outdated-qdevice-lost-from-backup
'failover: onboot off': outdated-qdevice-lost-from-backup
'failover: remove guard': outdated-qdevice-lost-from-backup
'reconcile: keep its vmid': failback-own-vmid-node-dies
'failover: leave test pool': standby-leaves-pool
'warning of leave test pool': standby-stays-in-pool
'notes: superseded by VM * on cellar/pve* (*); it must not be started.': standalone-vm-dies
'rehearsal: remove backups in cellar': pair-rehearsed
'reconcile: read back': pair-fence-on
'warning of verify': check-never-passed
'failover: archive original': failback-archive-fails
'failover: test archive': failback-archive-fails
'failover: delete test copy': failback-archive-fails
'failover: release archive': failback-archive-fails
'cleanup: release nas:backup/vzdump-lxc-*-*_*_*-*_*_*.tar.zst': failback-original-vmid
'reconcile: record identity': network-card-replaced
'reconcile: write lineage': notes-replaced
'reconcile: take over': restored-under-another-vmid
'warning of preflight': storages-job-keeps-lock
'failover: wait for boot order': boot-order-in-failover
'warning of delete test copy': failback-archive-node-dies
'notes: this is the current copy of web.': moved-guests-quiet-run
'notes: this is the current copy of db.': moved-guests-quiet-run
'failover: keep intact backup': pbs-chunk-missing
'warning of keep intact backup': pbs-chunk-missing
'failover: claim': mutual-claim-node-fails
'cleanup: release pbs*:backup/ct/*/*-*-*T*:*:*Z': mutual-plug
'start: wait for boot order': autostart-startup-order
'start: wait for startup delay': autostart-startup-order
'reconcile: list disks': failback-own-vmid-node-dies
'cleanup: release nas:backup/vzdump-qemu-*-*_*_*-*_*_*.vma.zst': unique-volume-vm
'reconcile: write identity': adopt-mistyped-vmid
'reconcile: release pve*/*@*': adopt-mistyped-vmid
'reconcile: stop copy': current-copy-boots-beside-its-rival
'HA: ProxWarden sentinel of pve*: the owner accepts watchdog resets, and the node has the boot hold': watchdog-qdevice
'failover: unblock original': kept-copy-makes-room
'failover: transfer backup': lib/model/state/copying.ts
'notes: restored by hand from nas:backup/vzdump-qemu-*-*_*_*-*_*_*.vma.zst (*); it is not managed.': vm-restored-manually
'failover: start before boot #*': interrupted-quorum-after-start
'failover: list disks #*': vm-remains-runner-killed
'notes: it has the addresses of home, so disconnect it before you start it, with `qm set * --delete net*` on pve* (*).': vm-restored-manually
'start: hooks after': start-fails-everywhere
'reconcile: hooks after': copy-never-answers
'failover: undo: mark': autostart-back-in-time
