cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve5:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve4/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve4/relay', field: ison, off: false }
defaults: $automatic
containers:
  web:
    vmid: 101
    nodes: [pve2, pve3]
    checks: [{ http: 'http://10.0.0.101/', timeout: 1s, attempts: 1 }]

  db: $db
