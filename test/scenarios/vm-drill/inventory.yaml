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
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local }
containers:
  home:
    vmid: 201
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.201:8123/', tcp: '10.0.0.201:1883']

  # This VM has no guest agent.
  old:
    vmid: 202
    nodes: [pve1, pve3]
    checks: [tcp: '10.0.0.202:22']

  cctv:
    vmid: 203
    nodes: [pve1, pve3]
    checks: [tcp: '10.0.0.203:554']

  wiki:
    vmid: 204
    nodes: [pve1, pve2]
    checks: [tcp: '10.0.0.204:80']
