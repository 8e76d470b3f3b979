cluster: home
api: $three-nodes
shell: { ssh: { user: root } }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults:
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local, identity: same-vmid, proof: offline-accepted }
containers: $web-and-db
