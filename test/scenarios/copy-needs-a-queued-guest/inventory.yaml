cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
guests:
  web: $web
  db: { vmid: 102, nodes: [pve2], checks: [tcp: '10.0.0.102:5432'] }
