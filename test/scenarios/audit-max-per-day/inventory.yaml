cluster: home
api:
  endpoints:
    - https://10.0.0.11:8006
    - https://10.0.0.12:8006
    - https://10.0.0.13:8006
    - https://10.0.0.14:8006
    - https://10.0.0.15:8006
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults:
  backup: { storage: nas, maxAge: 48h }
  failover: { auto: true, restoreStorage: local, proof: offline-accepted, cooldown: 0s, maxPerDay: 1 }
containers:
  web:
    vmid: 101
    nodes: [pve2, pve3, pve4]
    checks: [http: 'http://10.0.0.101/']
