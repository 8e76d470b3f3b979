cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults:
  backup: { storage: local }
  failover: { auto: true, restoreStorage: local }
containers: $web-and-db
