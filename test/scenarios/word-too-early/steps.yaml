- cron
# The wrong node is named, and it responds.
- run fence confirm pve1
- expect exit 4
- wait 20s
- kill pve1
- wait 20s
- run fence confirm pve1
- expect exit 0
- revive pve1
- cron 2
# That confirmation was for the previous outage.
- wait 20s
- cut pve1
- cron 4
- expect exit 4
- expect running web on pve1
- expect no calls
