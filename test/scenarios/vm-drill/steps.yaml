- cron
- run drill home
- expect exit 0
- run drill old
- expect exit 0
- run drill cctv
- expect exit 4
# A copy from this backup would fail its checks.
- break home
- run drill home
- expect exit 1
- fix home
# Some systems forbid their agent to run programs, which does not count against the copy.
- 'in 30s: always /POST .*agent.exec/ answers 500 Agent error: Command guest-exec has been disabled'
- run drill home
- expect exit 0
- no faults
# The newest backup is truncated, so its restore leaves a VM without a disk.
- run drill wiki
- expect exit 1
- run history home
- cron
- expect exit 0
