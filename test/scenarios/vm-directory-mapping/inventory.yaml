cluster: home
api:
  endpoints: [https://10.0.0.11:8006, https://10.0.0.12:8006, https://10.0.0.13:8006]
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults:
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local, proof: offline-accepted }
guests:
  app:
    vmid: 201
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.201/']
    failover: { acceptLoss: [virtiofs0-data] }
