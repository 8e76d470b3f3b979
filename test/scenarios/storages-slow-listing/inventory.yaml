cluster: attic
api: { endpoints: ['https://10.0.0.11:8006'], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve1: { fence: [manual] } }
defaults:
  backup: { storage: [pbs1, pbs2] }
  failover: { auto: true, autostart: proxwarden, restoreStorage: local }
guests:
  web: { vmid: 101, nodes: [cellar/pve2, pve1], checks: [http: 'http://10.0.0.101/'] }
---
cluster: cellar
api: { endpoints: ['https://10.0.1.11:8006'], token: env:PROXWARDEN_TOKEN }
nodes: { pve2: { fence: [manual] } }
defaults:
  backup: { storage: [pbs1, pbs2] }
  failover: { auto: true, autostart: proxwarden, restoreStorage: local }
guests:
  db: { vmid: 102, nodes: [attic/pve1, pve2], checks: [tcp: '10.0.0.102:5432'] }
