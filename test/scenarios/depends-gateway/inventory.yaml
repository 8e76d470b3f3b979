cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  web:
    vmid: 101
    nodes: [pve2]
    checks: [http: 'http://10.0.0.101/']
notify:
  to:
    [
      {
        email:
          { server: 'smtp://203.0.113.25:25', plaintext: true, from: p@example.org, to: anna@example.org },
      },
    ]
