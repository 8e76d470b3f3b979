nodes: [pve1, pve2]
qdevice: 10.0.0.70
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: qnetd, node: pve1, serves: ['tcp 10.0.0.70:5403'] }
backups:
  - { vmid: 101, age: 4h }
