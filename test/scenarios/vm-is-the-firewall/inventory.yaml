cluster: home
api: $three-nodes
notify:
  to:
    - email:
        {
          server: 'smtp://203.0.113.25:25',
          plaintext: true,
          from: proxwarden@example.org,
          to: anna@example.org,
        }
canaries: [tcp:10.0.0.1:53, tcp:1.1.1.1:53]
nodes: $plugs
defaults: $automatic
containers:
  gate:
    vmid: 201
    nodes: [pve2, pve3]
    checks: [tcp: '10.0.0.1:53']

  db: $db
