cluster: home
api:
  endpoints:
    - https://10.0.0.11:8006
    - https://10.0.0.12:8006
    - https://10.0.0.13:8006
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
shell: { ssh: { user: root } }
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
  backup: { storage: nas, maxAge: 48h }
  failover: { auto: true, restoreStorage: local }
containers:
  web:
    vmid: 101
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.101/']

  db:
    vmid: 102
    nodes: [pve1, pve3]
    checks: [tcp: '10.0.0.102:5432']
    failover: { acceptLoss: [mp0] }

  files:
    vmid: 103
    nodes: [pve1, pve2]
    checks: [tcp: '10.0.0.103:445']

  wiki:
    vmid: 104
    nodes: [pve1, pve2]
    checks: [http: 'http://10.0.0.104/']

  app:
    vmid: 105
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.105/']
    # This guest needs the database.
    drill: { expect: starts }
