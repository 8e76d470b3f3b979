cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults: $automatic
containers: $web-and-db

nodes: { pve1: { fence: [] } }
