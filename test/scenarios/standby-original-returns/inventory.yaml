cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
defaults: $automatic
containers:
  web:
    vmid: 101
    nodes: [pve2, pve3]
    standby: { node: pve3 }
    failover: { proof: offline-accepted, returnRisk: accepted }
    checks: [http: 'http://10.0.0.101/']

  db: $db
