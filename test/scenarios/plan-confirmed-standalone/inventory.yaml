cluster: attic
api: { endpoints: ['https://10.0.0.11:8006'], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve1: { fence: [manual] } }
defaults:
  backup: { storage: nas, storageIn: { cellar: backups } }
  failover: { auto: true, autostart: proxwarden, restoreStorage: local, restoreStorageIn: { cellar: tank } }
containers:
  web:
    vmid: 101
    nodes: [cellar/pve2]
    checks: [http: 'http://10.0.0.101/']
---
cluster: cellar
api: { endpoints: ['https://10.0.1.11:8006'], token: env:PROXWARDEN_TOKEN }
nodes: { pve2: { fence: [manual] } }
defaults:
  backup: { storage: backups, storageIn: { attic: nas } }
  failover: { auto: true, autostart: proxwarden, restoreStorage: tank, restoreStorageIn: { attic: local } }
containers:
  db:
    vmid: 102
    nodes: [attic/pve1]
    checks: [tcp: '10.0.0.102:5432']
