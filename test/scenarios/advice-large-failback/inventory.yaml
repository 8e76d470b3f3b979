cluster: home
api: { endpoints: ['https://10.0.0.11:8006', 'https://10.0.0.12:8006'], token: env:PROXWARDEN_TOKEN }
notify:
  to:
    - email:
        { server: 'smtp://10.0.0.25:25', plaintext: true, from: proxwarden@example.org, to: anna@example.org }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence: [manual]
defaults:
  backup: { storage: nas }
  failover: { restoreStorage: local }
guests:
  web: { vmid: 101, nodes: [pve2, pve1], checks: [http: 'http://10.0.0.101/'] }
