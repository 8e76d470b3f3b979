cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence:
      - http:
          off: { url: 'http://plugs.invalid/plug/pve1/relay?turn=off' }
          status: { url: 'http://plugs.invalid/plug/pve1/relay', field: ison, off: false }
  pve2:
    fence:
      - http:
          off: { url: 'http://plugs.invalid/plug/pve2/relay?turn=off' }
          status: { url: 'http://plugs.invalid/plug/pve2/relay', field: ison, off: false }
  pve3:
    fence:
      - http:
          off: { url: 'http://plugs.invalid/plug/pve3/relay?turn=off' }
          status: { url: 'http://plugs.invalid/plug/pve3/relay', field: ison, off: false }
defaults: $automatic
containers:
  web:
    vmid: 101
    nodes: [pve2]
    checks: [http: 'http://10.0.0.101/']
