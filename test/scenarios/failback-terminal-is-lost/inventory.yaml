cluster: home
api: $three-nodes
notify:
  to:
    - email:
        { server: 'smtp://10.0.0.25:25', plaintext: true, from: proxwarden@example.org, to: anna@example.org }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
guests:
  web: { vmid: 101, home: pve1, nodes: [pve1, pve2], checks: [http: 'http://10.0.0.101/'] }
  cloud: { vmid: 102, home: pve1, nodes: [pve1, pve2], checks: [http: 'http://10.0.0.102/'] }
