- cron 2
# Runs do not check this while all guests are healthy.
- expect no reads of /capabilities/
- run decide desk --explain
- run doctor desk
- kill pve1
- cron 3
- expect exit 0
- expect running desk on pve4
