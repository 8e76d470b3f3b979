cluster: home
api: $three-nodes
shell: { ssh: { user: root } }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1:
    fence:
      - pve
      - http:
          off: { url: 'http://10.0.0.8/plug/pve1/relay?turn=off' }
          on: { url: 'http://10.0.0.8/plug/pve1/relay?turn=on' }
          status: { url: 'http://10.0.0.8/plug/pve1/relay', field: ison, off: false }
      - manual
  pve2: { fence: [pve, ssh, ha-watchdog] }
defaults: $automatic
containers: $web-and-db
