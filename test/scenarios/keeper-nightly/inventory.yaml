cluster: home
api: $two-nodes
shell: local
notify:
  to:
    - email: { server: 'smtp://10.0.0.25:25', plaintext: true, from: a@example.org, to: b@example.org }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: { pve1: { fence: [manual] }, pve2: { fence: [manual] } }
defaults:
  nodes: [pve1, pve2]
  backup:
    storage: [proxwarden-pve1, proxwarden-pve2]
    copy: { from: local, nightly: true }
    maxAge: 26h
  failover: { restoreStorage: local-lvm }
guests:
  web: { vmid: 101, checks: [http: 'http://10.0.0.101/'] }
  db: { vmid: 102, checks: [tcp: '10.0.0.102:5432'] }
