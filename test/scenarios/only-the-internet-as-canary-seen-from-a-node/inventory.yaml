cluster: home
api: $three-nodes
canaries: [tcp:1.1.1.1:53, tcp:9.9.9.9:53]
nodes: $plugs
defaults: $automatic
containers:
  web: $web
