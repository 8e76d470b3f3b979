cluster: home
api: $three-nodes
notify:
  to:
    - email:
        { server: 'smtp://10.0.0.25:25', plaintext: true, from: proxwarden@example.org, to: anna@example.org }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  web:
    vmid: 101
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.101/']
    failover: { restoreStorageOn: { pve2: small } }
