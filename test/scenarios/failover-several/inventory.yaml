cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults:
  backup: { storage: nas }
  nodes: [pve2, pve3]
  failover: { restoreStorage: local }
containers:
  app-1:
    vmid: 101
    checks: [tcp: '10.0.0.101:80']
  app-2:
    vmid: 102
    checks: [tcp: '10.0.0.102:80']
  app-3:
    vmid: 103
    checks: [tcp: '10.0.0.103:80']
  app-4:
    vmid: 104
    checks: [tcp: '10.0.0.104:80']
  db:
    vmid: 105
    priority: 1
    checks: [tcp: '10.0.0.105:80']
  lost:
    vmid: 106
    checks: [tcp: '10.0.0.106:80']
  web:
    vmid: 107
    nodes: [pve3]
    checks: [http: 'http://10.0.0.107/']
