- cron
# Proxmox VE's own cleanup after the stop waits for the second run to end.
- stop 201 by hand
- start 201 by hand
- wait 5s
- run failover home --planned --to pve3
- expect exit 0
- expect running home on pve3
# The original runs beside its copy, and an operator's shutdown holds its lock. No token may end that task, but it times out after a minute.
- two copies may run
- start 201 by hand
- api POST /nodes/pve1/qemu/201/status/shutdown timeout=60
- cron
- expect running home on pve3
- expect two copies for 5s to 75s
- cron
- expect exit 0
