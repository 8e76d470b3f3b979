cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1: $plug
  pve2: $plug
defaults:
  drill: { every: 7d }
  standby: { node: pve3 }
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local }
containers:
  web: $web

  db:
    vmid: 102
    nodes: [pve1]
    checks: [tcp: '10.0.0.102:5432']
