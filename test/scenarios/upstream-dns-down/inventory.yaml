cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  dns:
    vmid: 101
    nodes: [pve2, pve3]
    checks: [{ http: 'http://10.0.0.53/' }, { dns: { server: 10.0.0.53, name: example.org } }]
