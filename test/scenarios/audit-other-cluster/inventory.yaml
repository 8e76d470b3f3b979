cluster: home
api:
  endpoints: ['https://10.0.0.11:8006', 'https://10.0.0.12:8006', 'https://10.0.0.13:8006']
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults:
  backup: { storage: nas, storageIn: { attic: backups } }
  failover: { auto: true, returnRisk: accepted, restoreStorage: local, restoreStorageIn: { attic: tank } }
containers:
  web:
    vmid: 101
    nodes: [pve2, attic/pve9]
    checks: [http: 'http://10.0.0.101/']
---
cluster: attic
api: { endpoints: ['https://10.0.1.11:8006'], token: env:PROXWARDEN_TOKEN }
nodes: { pve9: { fence: [] } }
