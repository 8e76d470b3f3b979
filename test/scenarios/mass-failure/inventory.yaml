cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  app: $web

  app-1:
    vmid: 102
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.102/']

  app-2:
    vmid: 103
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.103/']

  app-3:
    vmid: 104
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.104/']

  app-4:
    vmid: 105
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.105/']
