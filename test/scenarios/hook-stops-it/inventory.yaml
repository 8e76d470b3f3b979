cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
hooks: { before: [hooks/before.sh], after: [hooks/after.sh] }
containers: $web-and-db
