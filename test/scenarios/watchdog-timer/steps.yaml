- run init --watchdog --accept-resets
- cron
# The guest passes its checks until the reset, so only the cluster tells a quick poll of the failure.
- 'in 62s: link of pve1 cut'
- cron 4 --for 55s --every 10s
- expect running web on pve2
# A poll without the proof does not end the alert about the reset.
- cron 2
- always /GET .*manager_status/ answers 500 got timeout
- cron
- no faults
- cron 2
- expect 1 mails of /corosync link is down/
