cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  app:
    vmid: 101
    nodes: [pve3]
    needs: [db]
    checks: [http: 'http://10.0.0.101/']
  db:
    vmid: 103
    nodes: [pve3]
    checks: [tcp: '10.0.0.103:5432']
