cluster: home
api: $three-nodes
notify:
  to:
    - email:
        { server: 'smtp://10.0.0.25:25', plaintext: true, from: proxwarden@example.org, to: anna@example.org }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults:
  interval: 10s
  backup: { storage: nas }
  failover: { auto: true, restoreStorage: local }
containers:
  web: $web
  app:
    vmid: 102
    nodes: [pve3]
    needs: [web]
    checks: [http: 'http://10.0.0.102/']
