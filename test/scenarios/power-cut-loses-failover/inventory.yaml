cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults:
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local, autostart: proxwarden }
containers:
  web: $web

  db:
    vmid: 102
    priority: 20
    nodes: [pve1, pve3]
    checks: [tcp: '10.0.0.102:5432']

  dns:
    vmid: 103
    priority: 10
    nodes: [pve1, pve2]
    checks: [dns: { server: 10.0.0.103, name: example.org }]

  mail:
    vmid: 104
    nodes: [pve1, pve3]
    checks: [tcp: '10.0.0.104:25']
