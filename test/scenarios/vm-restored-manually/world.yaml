containers:
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
vms:
  - { vmid: 201, name: home, node: pve1, serves: ['http 10.0.0.201:8123'], bootSeconds: 40, agent: true }
backups:
  - { vmid: 201, age: 8h }
  - { vmid: 102, age: 4h }
