cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1: $plug-with-on
  pve2: $plug-with-on
defaults: $automatic
containers:
  web:
    vmid: 101
    nodes: [pve2]
    checks: [http: 'http://10.0.0.101/']

  db:
    vmid: 102
    nodes: [pve1]
    checks: [tcp: '10.0.0.102:5432']
