cluster: home
api: $three-nodes
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes: $plugs
defaults: $automatic
limits: { failoversPerRun: 100, failoversPerHour: 100 }
containers:
  app:
    vmid: 101
    priority: 40
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.101/']

  app-1:
    vmid: 102
    priority: 39
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.102/']

  app-2:
    vmid: 103
    priority: 38
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.103/']

  app-3:
    vmid: 104
    priority: 37
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.104/']

  app-4:
    vmid: 105
    priority: 36
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.105/']

  app-5:
    vmid: 106
    priority: 35
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.106/']

  app-6:
    vmid: 107
    priority: 34
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.107/']

  app-7:
    vmid: 108
    priority: 33
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.108/']

  app-8:
    vmid: 109
    priority: 32
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.109/']

  app-9:
    vmid: 110
    priority: 31
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.110/']

  app-10:
    vmid: 111
    priority: 30
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.111/']

  app-11:
    vmid: 112
    priority: 29
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.112/']

  app-12:
    vmid: 113
    priority: 28
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.113/']

  app-13:
    vmid: 114
    priority: 27
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.114/']

  app-14:
    vmid: 115
    priority: 26
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.115/']

  app-15:
    vmid: 116
    priority: 25
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.116/']

  app-16:
    vmid: 117
    priority: 24
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.117/']

  app-17:
    vmid: 118
    priority: 23
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.118/']

  app-18:
    vmid: 119
    priority: 22
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.119/']

  app-19:
    vmid: 120
    priority: 21
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.120/']

  app-20:
    vmid: 121
    priority: 20
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.121/']

  app-21:
    vmid: 122
    priority: 19
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.122/']

  app-22:
    vmid: 123
    priority: 18
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.123/']

  app-23:
    vmid: 124
    priority: 17
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.124/']

  app-24:
    vmid: 125
    priority: 16
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.125/']

  app-25:
    vmid: 126
    priority: 15
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.126/']

  app-26:
    vmid: 127
    priority: 14
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.127/']

  app-27:
    vmid: 128
    priority: 13
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.128/']

  app-28:
    vmid: 129
    priority: 12
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.129/']

  app-29:
    vmid: 130
    priority: 11
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.130/']

  app-30:
    vmid: 131
    priority: 10
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.131/']

  app-31:
    vmid: 132
    priority: 9
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.132/']

  app-32:
    vmid: 133
    priority: 8
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.133/']

  app-33:
    vmid: 134
    priority: 7
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.134/']

  app-34:
    vmid: 135
    priority: 6
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.135/']

  app-35:
    vmid: 136
    priority: 5
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.136/']

  app-36:
    vmid: 137
    priority: 4
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.137/']

  app-37:
    vmid: 138
    priority: 3
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.138/']

  app-38:
    vmid: 139
    priority: 2
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.139/']

  app-39:
    vmid: 140
    priority: 1
    nodes: [pve2, pve3]
    checks: [http: 'http://10.0.0.140/']
