pair: { nodes: [attic, cellar], acceptRisk: unseen-power-on, plugsRestoreLastState: true }
cluster: attic
api: { endpoints: ['https://10.0.0.11:8006'], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve1/relay?turn=off' }
          on: { url: 'http://10.0.0.8/plug/pve1/relay?turn=on' }
          status: { url: 'http://10.0.0.8/plug/pve1/relay', field: ison, off: false }
      - manual
defaults:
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
  pve2:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve2/relay?turn=off' }
          on: { url: 'http://10.0.0.8/plug/pve2/relay?turn=on' }
          status: { url: 'http://10.0.0.8/plug/pve2/relay', field: ison, off: false }
      - manual
defaults:
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local }
guests:
  db:
    vmid: 102
    nodes: [attic/pve1]
    checks: [tcp: '10.0.0.102:5432']
