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
  web: $web
  cloud: { vmid: 102, nodes: [pve2], checks: [http: 'http://10.0.0.102/'] }
  wiki: { vmid: 103, nodes: [pve2], checks: [http: 'http://10.0.0.103/'] }
