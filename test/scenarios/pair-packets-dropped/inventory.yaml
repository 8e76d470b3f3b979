pair: { nodes: [attic, cellar], acceptRisk: unseen-power-on, plugsRestoreLastState: true }
cluster: attic
api: { endpoints: ['https://10.0.0.11:8006'], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1: $plug-with-on-or-manual
defaults:
  interval: 10s
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local }
guests:
  web:
    vmid: 101
    nodes: [cellar/pve2]
    checks: [http: 'http://10.0.0.101/']
---
cluster: cellar
api: { endpoints: ['https://10.0.1.11:8006'], token: env:PROXWARDEN_TOKEN }
nodes:
  pve2: $plug-with-on-or-manual
defaults: $automatic
guests:
  db:
    vmid: 102
    nodes: [attic/pve1]
    checks: [tcp: '10.0.0.102:5432']
