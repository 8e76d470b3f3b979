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
  pve1: $plug
  pve2: $plug
  pve3: $plug
  pve4: $plug
  pve5: $plug
defaults: $automatic
keepApart: { dns: [dns1, dns2, dns3] }
containers:
  dns1:
    vmid: 101
    priority: 1
    nodes: [pve2, pve3, pve4]
    checks: [http: 'http://10.0.0.101/']

  dns2:
    vmid: 102
    priority: 2
    nodes: [pve2, pve3, pve4]
    checks: [http: 'http://10.0.0.102/']

  dns3:
    vmid: 103
    priority: 3
    nodes: [pve2, pve3, pve4]
    checks: [http: 'http://10.0.0.103/']
