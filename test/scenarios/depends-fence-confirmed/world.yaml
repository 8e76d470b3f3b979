containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: hub, node: pve1, serves: ['http 10.0.0.102:8123'] }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 102, age: 4h }
