cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  dns:
    vmid: 101
    priority: 1
    nodes: [pve2, pve3]
    checks: [{ dns: { server: '10.0.0.53:53', name: example.org } }]

  db: $db

  git:
    vmid: 103
    mode: observe
    nodes: [pve1]
    checks: [tcp: '10.0.0.103:22']
