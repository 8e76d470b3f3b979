cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
shell: { ssh: { user: root } }
nodes: $plugs
defaults:
  backup: { storage: nas, maxAge: 48h }
  failover: { auto: true, restoreStorage: local }
containers:
  web: $web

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
