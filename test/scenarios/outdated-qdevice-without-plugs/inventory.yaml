cluster: home
api:
  endpoints: [https://10.0.0.11:8006, https://10.0.0.12:8006]
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1: { fence: [manual] }
  pve2: { fence: [manual] }
defaults:
  backup: { storage: nas }
  failover: { restoreStorage: local }
  nodes: [pve2]
containers:
  web: { vmid: 101, checks: [http: 'http://10.0.0.101/'] }
  desk: { vmid: 201, checks: [tcp: '10.0.0.201:22'] }
