cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  app:
    vmid: 101
    nodes: [pve3]
    priority: 1
    needs: [db]
    checks: [http: 'http://10.0.0.101/']
  cloud:
    vmid: 102
    nodes: [pve1, pve3]
    needs: [db]
    checks: [http: 'http://10.0.0.102/']
  db:
    vmid: 103
    nodes: [pve3]
    checks: [tcp: '10.0.0.103:5432']
