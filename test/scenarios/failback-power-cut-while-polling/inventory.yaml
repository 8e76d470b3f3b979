cluster: home
api: $three-nodes
notify:
  {
    to:
      [
        email:
          { server: 'smtp://10.0.0.25:25', plaintext: true, from: pw@example.org, to: admin@example.org },
      ],
  }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve1: { fence: [manual] }, pve2: { fence: [manual] }, pve3: { fence: [manual] } }
defaults:
  backup: { storage: nas }
  failover: { restoreStorage: local }
guests:
  web: $web
