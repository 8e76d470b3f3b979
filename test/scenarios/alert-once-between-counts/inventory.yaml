cluster: home
api: $three-nodes
notify:
  to:
    - email:
        { server: 'smtp://10.0.0.25:25', plaintext: true, from: proxwarden@example.org, to: anna@example.org }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence: [manual]
  pve2:
    fence: [manual]
  pve3:
    fence: [manual]
defaults:
  nodeGrace: 160s
  backup: { storage: nas }
  failover: { restoreStorage: local }
containers:
  web: $web

  db:
    vmid: 102
    nodes: [pve2, pve3]
    checks: [tcp: '10.0.0.102:5432']

  dns:
    vmid: 103
    nodes: [pve2, pve3]
    checks: [tcp: '10.0.0.103:53']
