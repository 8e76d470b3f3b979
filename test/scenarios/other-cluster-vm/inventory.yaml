cluster: home
api:
  endpoints: ['https://10.0.0.11:8006', 'https://10.0.0.12:8006', 'https://10.0.0.13:8006']
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults:
  backup: { storage: nas, storageIn: { office: backups } }
  failover: { auto: true, restoreStorage: local, restoreStorageIn: { office: tank } }
guests:
  web:
    vmid: 201
    nodes: [office/pve8]
    checks: [http: 'http://10.0.0.201:8123/', agent: ping]
---
cluster: office
api:
  endpoints: ['https://10.0.1.11:8006', 'https://10.0.1.12:8006', 'https://10.0.1.13:8006']
  token: env:PROXWARDEN_TOKEN
