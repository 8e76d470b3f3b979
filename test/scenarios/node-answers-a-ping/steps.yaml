- cron
- wait 20s
- kill pve1
# The node's kernel still runs. Only the cluster daemons and the container have failed.
- at 10.0.0.11:0 ok
- cron 3
- expect exit 4
- expect said /10.0.0.11 responds to ping/
- expect said /so it will not be fenced/
- cron 2
- expect power pve1 off
- expect no calls
- run decide --explain web
# The network cable is unplugged.
- at 10.0.0.11:0 lab
- cron
- expect exit 0
- expect running web on pve2
- run check
- run decide --explain web
