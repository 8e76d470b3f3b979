cluster: home
api:
  endpoints:
    - https://10.0.0.11:8006
    - https://10.0.0.12:8006
    - https://10.0.0.13:8006
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve1/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve1/relay', field: ison, off: false }
  pve2:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve2/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve2/relay', field: ison, off: false }
  pve3:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve3/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve3/relay', field: ison, off: false }
defaults:
  nodes: [pve1, pve2, pve3]
  backup: { storage: nas, maxAge: 26h }
  failover: { auto: true, restoreStorage: local }
guests:
  dns: { vmid: 101, checks: [tcp: '10.0.0.53:53'] }
  web: { vmid: 102, checks: [http: 'http://10.0.0.80/'] }
  db: { vmid: 103, checks: [tcp: '10.0.0.54:5432'] }
  homeassistant: { vmid: 201, checks: [http: 'http://10.0.0.21:8123/'] }
