cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
shell: { ssh: { user: root } }
nodes: $plugs
defaults:
  backup: { storage: nas, maxAge: 48h }
  failover: { auto: true, restoreStorage: local }
containers:
  app: $web

  app-1:
    vmid: 102
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.102/']

  app-2:
    vmid: 103
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.103/']

  app-3:
    vmid: 104
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.104/']

  app-4:
    vmid: 105
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.105/']

  app-5:
    vmid: 106
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.106/']

  app-6:
    vmid: 107
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.107/']

  app-7:
    vmid: 108
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.108/']

  app-8:
    vmid: 109
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.109/']

  app-9:
    vmid: 110
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.110/']

  app-10:
    vmid: 111
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.111/']

  app-11:
    vmid: 112
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.112/']

  app-12:
    vmid: 113
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.113/']

  app-13:
    vmid: 114
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.114/']

  app-14:
    vmid: 115
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.115/']

  app-15:
    vmid: 116
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.116/']

  app-16:
    vmid: 117
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.117/']

  app-17:
    vmid: 118
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.118/']

  app-18:
    vmid: 119
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.119/']

  app-19:
    vmid: 120
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.120/']

  app-20:
    vmid: 121
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.121/']

  app-21:
    vmid: 122
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.122/']

  app-22:
    vmid: 123
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.123/']

  app-23:
    vmid: 124
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.124/']

  app-24:
    vmid: 125
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.125/']

  app-25:
    vmid: 126
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.126/']

  app-26:
    vmid: 127
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.127/']

  app-27:
    vmid: 128
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.128/']

  app-28:
    vmid: 129
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.129/']

  app-29:
    vmid: 130
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.130/']

  app-30:
    vmid: 131
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.131/']

  app-31:
    vmid: 132
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.132/']

  app-32:
    vmid: 133
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.133/']

  app-33:
    vmid: 134
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.134/']

  app-34:
    vmid: 135
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.135/']

  app-35:
    vmid: 136
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.136/']

  app-36:
    vmid: 137
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.137/']

  app-37:
    vmid: 138
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.138/']

  app-38:
    vmid: 139
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.139/']

  app-39:
    vmid: 140
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.140/']

  app-40:
    vmid: 141
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.141/']

  app-41:
    vmid: 142
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.142/']

  app-42:
    vmid: 143
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.143/']

  app-43:
    vmid: 144
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.144/']

  app-44:
    vmid: 145
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.145/']

  app-45:
    vmid: 146
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.146/']

  rotten:
    vmid: 201
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.201/']

  hung:
    vmid: 202
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.202/']

  half:
    vmid: 203
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.203/']

  mounted:
    vmid: 204
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.204/']
