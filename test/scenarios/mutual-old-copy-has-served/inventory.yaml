cluster: pve1
api: { endpoints: ['https://10.0.0.11:8006'], token: env:PROXWARDEN_TOKEN }
notify:
  {
    to:
      [
        email:
          { server: 'smtp://10.0.0.25:25', plaintext: true, from: pw@example.org, to: admin@example.org },
      ],
  }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve1: { fence: [manual] } }
pair: { nodes: [pve1, pve2], mutual: true }
defaults:
  nodes: [pve2/pve2, pve1]
  backup: { storage: [pbs2, pbs1] }
  failover: { auto: true, autostart: proxwarden, restoreStorage: local }
guests:
  web: { vmid: 101, checks: [http: 'http://10.0.0.101/'] }
---
cluster: pve2
api: { endpoints: ['https://10.0.1.11:8006'], token: env:PROXWARDEN_TOKEN }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve2: { fence: [manual] } }
defaults:
  nodes: [pve1/pve1, pve2]
  backup: { storage: [pbs1, pbs2] }
  failover: { auto: true, autostart: proxwarden, restoreStorage: local }
guests:
  db: { vmid: 102, checks: [tcp: '10.0.0.102:5432'] }
