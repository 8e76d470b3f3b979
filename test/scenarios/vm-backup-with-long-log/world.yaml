containers:
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
vms:
  - { vmid: 201, name: home, node: pve1, serves: ['http 10.0.0.201:8123'], diskMiB: 20000, agent: true }
backups:
  - { vmid: 201, age: 28h }
  - { vmid: 201, age: 4h }
  - { vmid: 102, age: 4h }
