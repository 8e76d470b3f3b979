pve: 8
containers:
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
vms:
  - { vmid: 201, name: desk, node: pve1, agent: true }
backups:
  - { vmid: 201, age: 4h }
  - { vmid: 102, age: 4h }
