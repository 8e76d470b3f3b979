containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve1, serves: ['tcp 10.0.0.102:5432'] }
  - { vmid: 103, name: dns, node: pve1, serves: ['tcp 10.0.0.103:53'] }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 102, age: 4h }
  - { vmid: 103, age: 4h }
jobs: [{ id: nightly, vmids: [101, 102, 103] }]
