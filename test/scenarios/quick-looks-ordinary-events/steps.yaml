- cron 2 --for 55s --every 10s
# A service restarts.
- 'in 70s: break web'
- 'in 115s: fix web'
- cron 3 --for 55s --every 10s
# A container reboots.
- 'in 65s: crash 101'
- 'in 100s: start 101 by hand'
- cron 3 --for 55s --every 10s
# The switch of one node reboots; then its port waits for the spanning tree.
- 'in 62s: cut pve1'
- 'in 102s: mend pve1'
- cron 3 --for 55s --every 10s
- 'in 62s: cut pve1'
- 'in 112s: mend pve1'
- cron 3 --for 55s --every 10s
# The ProxWarden host gets another address.
- 'in 62s: runner cut'
- 'in 102s: runner mended'
- cron 3 --for 55s --every 10s
# The nightly backup stops the container for as long as it takes.
- api POST /nodes/pve1/vzdump vmid=101 storage=nas mode=stop
- cron 5 --for 55s --every 10s
- expect running web on pve1
- expect 0 calls of /POST .*(restore|start|stop|shutdown) .*proxwarden/
