cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
limits: { failoversPerRun: 10, failoversPerHour: 10 }
containers:
  app:
    vmid: 101
    priority: 6
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.101/']

  app-1:
    vmid: 102
    priority: 5
    nodes: [pve3, pve2]
    checks: [http: 'http://10.0.0.102/']

  app-2:
    vmid: 103
    priority: 4
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.103/']

  app-3:
    vmid: 104
    priority: 3
    nodes: [pve3, pve2]
    checks: [http: 'http://10.0.0.104/']

  app-4:
    vmid: 105
    priority: 2
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.105/']

  app-5:
    vmid: 106
    priority: 1
    nodes: [pve3, pve2]
    checks: [http: 'http://10.0.0.106/']
