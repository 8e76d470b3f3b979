cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1: { fence: [manual] }
  pve2: { fence: [manual] }
  pve3: { fence: [manual] }
defaults:
  nodes: [pve1, pve2, pve3]
  backup: { storage: nas }
  failover: { restoreStorage: local }
guests:
  dns: { vmid: 101, checks: [tcp: '10.0.0.101:80'] }
  web: { vmid: 102, checks: [tcp: '10.0.0.102:80'] }
  database: { vmid: 103, checks: [tcp: '10.0.0.103:80'] }
  nextcloud: { vmid: 104, checks: [tcp: '10.0.0.104:80'] }
  homeassistant: { vmid: 105, checks: [tcp: '10.0.0.105:80'] }
