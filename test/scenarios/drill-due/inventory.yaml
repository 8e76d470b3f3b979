cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
shell: { ssh: { user: root } }
nodes: $plugs
defaults:
  drill: { every: 7d, between: 12:00-13:00 }
  backup: { storage: nas, maxAge: 48h }
  failover: { auto: true, restoreStorage: local }
containers: $web-and-db
