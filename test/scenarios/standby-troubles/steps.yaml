# The restore of db's newest backup fails twice, and big has space for only one copy.
- cron 2
- run standby
# The older backup of db is then used.
- wait 10m
- cron 2
- run standby
# pve3 fails during a restore.
- run backup web
- 'in 1s: kill pve3'
- run standby refresh web
- expect exit 1
- cron 2
- revive pve3
- wait 60s
- cron 2
- run standby
# A failover of another guest starts.
- run standby refresh web &
- wait 1s
- run failover db --planned --to pve1
- join
- run standby web
- expect copies web 2
# The cluster is unreachable for a while. That does not count against the guest, and the refresh is retried as soon as possible.
- run backup web
- runner cut
- run standby refresh web
- expect exit 5
- runner mended
- wait 10m
- cron 2
- run standby web
