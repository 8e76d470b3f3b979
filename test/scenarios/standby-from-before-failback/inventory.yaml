cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  web:
    vmid: 101
    nodes: [pve2, pve3]
    standby: { node: pve3 }
    checks: [http: 'http://10.0.0.101/']

  db: $db
