cluster: home
api:
  endpoints:
    - https://10.0.0.11:8006
    - https://10.0.0.12:8006
    - https://10.0.0.13:8006
    - https://10.0.0.14:8006
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1: $plug
  pve2: $plug
  pve3: $plug
  pve4: $plug
defaults: $automatic
containers:
  desk:
    vmid: 201
    nodes: [pve2, pve3, pve4]
    checks: [tcp: '10.0.0.201:3389']

  db: $db
