cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  home:
    vmid: 201
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.201:8123/']

  db: $db
