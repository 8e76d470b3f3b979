cluster: home
api: $three-nodes
shell: { ssh: { user: root } }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  web: $web
