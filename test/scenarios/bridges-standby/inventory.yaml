cluster: attic
api: { endpoints: ['https://10.0.0.11:8006'], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve1: { fence: [manual], bridges: { lan: vmbr0 } } }
defaults:
  nodes: [cellar/pve2, pve1]
  standby: { node: cellar/pve2 }
  backup: { storage: nas }
  failover:
    { auto: true, autostart: proxwarden, restoreStorage: local, restoreStorageOn: { cellar/pve2: tank } }
guests:
  db: { vmid: 101, checks: [tcp: '10.0.0.102:5432'] }
  web: { vmid: 201, checks: [http: 'http://10.0.0.201/'] }
---
cluster: cellar
api: { endpoints: ['https://10.0.1.11:8006'], token: env:PROXWARDEN_TOKEN }
nodes: { pve2: { fence: [manual], bridges: { lan: vmbr0 } } }
