cluster: home
api: $three-nodes
shell: { ssh: { user: root } }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
containers:
  home:
    vmid: 201
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.201:8123/']

  # This VM has no guest agent.
  desk:
    vmid: 202
    nodes: [pve1, pve3]
    checks: [tcp: '10.0.0.202:3389', ping: 10.0.0.202]

  # This VM's agent is configured, but was never installed.
  dns:
    vmid: 203
    nodes: [pve1, pve3]
    checks: [dns: { server: 10.0.0.203, name: example.org }]
