cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults:
  backup: { storage: pbs, maxAge: 6h }
  failover: { auto: true, restoreStorage: local }
containers:
  web:
    vmid: 101
    nodes: [pve2]
    checks: [http: 'http://10.0.0.101/']

  db: $db
