cluster: home
api:
  endpoints: [https://10.0.0.11:8006, https://10.0.0.12:8006, https://10.0.0.13:8006]
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence: [manual]
  pve2:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve2/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve2/relay', field: ison, off: false }
      - manual
  pve3:
    fence: [manual]
defaults:
  backup: { storage: nas, maxAge: 24h, keep: 3 }
  failover: { auto: true, restoreStorage: local }
guests:
  dns:
    vmid: 101
    priority: 1
    failover: { auto: false }
    nodes: [pve2, pve3]
    checks: [tcp: '10.0.0.53:53']
  web:
    vmid: 102
    nodes: [pve3, pve1]
    checks: [http: 'http://10.0.0.80/']
  db:
    vmid: 103
    nodes: [pve1, pve2]
    checks: [tcp: '10.0.0.54:5432']
