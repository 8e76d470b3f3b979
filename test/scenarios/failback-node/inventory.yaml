cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
limits: { failoversPerRun: 1 }
defaults:
  failback: original-vmid
  backup: { storage: pbs }
  failover: { auto: true, restoreStorage: local }
containers:
  web: $web
  db: $db
  home: { vmid: 201, nodes: [pve3], checks: [http: 'http://10.0.0.201:8123/'] }
