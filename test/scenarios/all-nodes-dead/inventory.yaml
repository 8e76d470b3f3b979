cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence:
      - http:
          on: { url: 'http://10.0.0.8/plug/pve1/relay?turn=on' }
          off: { url: 'http://10.0.0.8/plug/pve1/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve1/relay', field: ison, off: false }
      - manual
  pve2:
    fence:
      - http:
          on: { url: 'http://10.0.0.8/plug/pve2/relay?turn=on' }
          off: { url: 'http://10.0.0.8/plug/pve2/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve2/relay', field: ison, off: false }
      - manual
  pve3:
    fence:
      - http:
          on: { url: 'http://10.0.0.8/plug/pve3/relay?turn=on' }
          off: { url: 'http://10.0.0.8/plug/pve3/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve3/relay', field: ison, off: false }
      - manual
defaults: $automatic
containers: $web-and-db
