cluster: home
api: $three-nodes
shell: local
notify: { to: [ntfy: { url: env:NTFY_URL, confirm: true }] }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve1: { fence: [manual] } }
defaults:
  nodes: [pve2, pve3]
  backup: { storage: nas }
  failover: { restoreStorage: local, restoreVia: auto }
guests:
  web: { vmid: 101, checks: [http: 'http://10.0.0.101/'], failover: { runWithout: [dev0] } }
  db: { vmid: 102, checks: [tcp: '10.0.0.102:5432'] }
