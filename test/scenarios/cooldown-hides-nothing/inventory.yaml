cluster: attic
api: { endpoints: ['https://10.0.0.11:8006'], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve1: { fence: [manual] } }
defaults:
  backup: { storage: nas, storageIn: { cellar: nas-attic } }
  failover:
    {
      auto: true,
      restart: 0,
      autostart: proxwarden,
      restoreStorage: local,
      restoreStorageIn: { cellar: tank },
    }
guests:
  web:
    vmid: 201
    nodes: [cellar/pve2, pve1]
    checks: [http: 'http://10.0.0.201:8123/']
---
cluster: cellar
api: { endpoints: ['https://10.0.1.11:8006'], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve2: { fence: [manual] } }
defaults:
  backup: { storage: nas, storageIn: { attic: nas-cellar } }
  failover:
    {
      auto: true,
      restart: 0,
      autostart: proxwarden,
      restoreStorage: tank,
      restoreStorageIn: { attic: local },
    }
guests:
  db:
    vmid: 201
    nodes: [attic/pve1, pve2]
    checks: [http: 'http://10.0.0.202/']
