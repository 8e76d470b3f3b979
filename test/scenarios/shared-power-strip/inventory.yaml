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
nodes:
  pve1:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve1/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve1/relay', field: ison, off: false }
      - manual
  pve2:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve2/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve2/relay', field: ison, off: false }
      - manual
  pve3:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve3/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve3/relay', field: ison, off: false }
      - manual
  pve4:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve4/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve4/relay', field: ison, off: false }
      - manual
  pve5:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve5/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve5/relay', field: ison, off: false }
      - manual
defaults: $automatic
containers:
  web: $web

  db:
    vmid: 102
    nodes: [pve3]
    checks: [tcp: '10.0.0.102:5432']

  mail:
    vmid: 103
    nodes: [pve4]
    checks: [tcp: '10.0.0.103:25']

  wiki:
    vmid: 104
    nodes: [pve2]
    checks: [http: 'http://10.0.0.104/']
