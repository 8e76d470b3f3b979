- cron
# The target of a move reboots in the middle of the restore.
- 'after /POST .nodes.pve3.lxc vmid/: in 3s: kill pve3'
- 'after /POST .nodes.pve3.lxc vmid/: in 25s: revive pve3'
- run failover web --planned --to pve3
- expect exit 1
- expect running web on pve1
- wait 60s
- cron 2
- expect exit 0
# A test restore yields to a failover.
- run drill db --on pve3 &
- wait 5s
- run failover web --planned --to pve2
- join
- wait 10s
- cron 2
- expect exit 0
