throughputMiB: 100
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve1, diskMiB: 30000, usedMiB: 24000, serves: ['tcp 10.0.0.102:5432'] }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 102, age: 4h }
