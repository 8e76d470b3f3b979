- cron
# The wrong node is named. It responds, so the confirmation is refused.
- run fence confirm pve2
- expect exit 4
- wait 20s
- kill pve1
- cron 3
- expect exit 4
- expect no calls
- run fence confirm pve1
- expect exit 0
- cron
- expect exit 0
- expect running web on pve2
# pve2 is now cut off, but still running.
- cut pve2
- cron 4
- expect running web on pve2
