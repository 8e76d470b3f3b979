- cron
- doom 3 calls
- run drill web
- expect exit killed
- cron
- expect copies web 1
# The restore is still running during this run, and has ended by the next one.
- doom 1 calls
- run drill web
- cron 2
- expect copies web 1
# A failover of another guest starts.
- run drill db --on pve3 &
- wait 12s
- run failover web --planned --to pve2
- join
- expect exit 0
- expect copies db 1
# The node fails during a restore, and recovers.
- 'in 5s: kill pve3'
- run drill db --on pve3
- expect exit 1
- cron 2
# No operation waits for that node.
- run drill db --on pve1
- expect exit 0
- revive pve3
- wait 60s
- cron 2
- expect exit 0
- expect running db on pve2
