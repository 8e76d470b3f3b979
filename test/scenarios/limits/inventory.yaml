cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults:
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local, proof: offline-accepted }
limits: { failoversPerRun: 2, failoversPerHour: 3 }
containers:
  app:
    vmid: 101
    priority: 1
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.101/']

  app-1:
    vmid: 102
    priority: 2
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.102/']

  app-2:
    vmid: 103
    priority: 3
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.103/']

  app-3:
    vmid: 104
    priority: 4
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.104/']
