cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence:
      - http:
          off: { url: 'http://10.0.0.99/bmc/off' }
          status: { url: 'http://10.0.0.99/bmc', field: power, off: 'off' }
      - http:
          off: { url: 'http://10.0.0.8/plug/pve1/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve1/relay', field: ison, off: false }
defaults: $automatic
containers: $web-and-db
