cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
limits: { failoversPerRun: 10, failoversPerHour: 10 }
containers:
  heavy:
    vmid: 101
    priority: 1
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.101/']

  light:
    vmid: 102
    priority: 2
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.102/']

  other:
    vmid: 103
    priority: 3
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.103/']

  late:
    vmid: 104
    priority: 4
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.104/']
