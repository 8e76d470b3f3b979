cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  web:
    vmid: '101'
    nodes: [pve2, pve3]
    interval: 10m
    checks:
      - { http: 'http://10.0.0.101/', interval: 10s }
      - tcp: 10.0.0.101:443
  db:
    vmid: 102
    nodes: [pve1, pve3]
    interval: 3m
    checks: [tcp: '10.0.0.102:5432']
