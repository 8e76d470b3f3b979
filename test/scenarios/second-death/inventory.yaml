cluster: home
api:
  endpoints: [https://10.0.0.11:8006, https://10.0.0.12:8006, https://10.0.0.13:8006]
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1: $plug
  pve2: $plug
defaults: $automatic
limits: { failoversPerRun: 3, failoversPerHour: 6 }
containers:
  app: { vmid: 101, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.101/'] }
  app-1: { vmid: 102, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.102/'] }
  app-2: { vmid: 103, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.103/'] }
  app-3: { vmid: 104, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.104/'] }
  app-4: { vmid: 105, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.105/'] }
  app-5: { vmid: 106, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.106/'] }
  app-6: { vmid: 107, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.107/'] }
  app-7: { vmid: 108, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.108/'] }
  app-8: { vmid: 109, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.109/'] }
  app-9: { vmid: 110, nodes: [pve2, pve3], checks: [http: 'http://10.0.0.110/'] }
