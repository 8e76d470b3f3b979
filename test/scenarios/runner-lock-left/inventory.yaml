cluster: home
api:
  endpoints:
    - https://10.0.0.12:8006
    - https://10.0.0.13:8006
    - https://10.0.0.14:8006
    - https://10.0.0.15:8006
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1: $plug
defaults: $automatic
containers:
  web:
    vmid: 101
    nodes: [pve3, pve4]
    checks: [http: 'http://10.0.0.101/']
