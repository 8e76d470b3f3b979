cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence:
      - http:
          off: { url: 'http://10.0.0.102:8123/plug/pve1/relay?turn=off' }
          status: { url: 'http://10.0.0.102:8123/plug/pve1/relay', field: ison, off: false }
      - manual
  pve2:
    fence:
      - http:
          off: { url: 'http://10.0.0.102:8123/plug/pve2/relay?turn=off' }
          status: { url: 'http://10.0.0.102:8123/plug/pve2/relay', field: ison, off: false }
  pve3:
    fence:
      - http:
          off: { url: 'http://10.0.0.102:8123/plug/pve3/relay?turn=off' }
          status: { url: 'http://10.0.0.102:8123/plug/pve3/relay', field: ison, off: false }
defaults: $automatic
containers:
  web:
    vmid: 101
    nodes: [pve2]
    checks: [http: 'http://10.0.0.101/']
  hub:
    vmid: 102
    nodes: [pve2]
    checks: [http: 'http://10.0.0.102:8123/']
