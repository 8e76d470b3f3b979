containers:
  - { vmid: 101, name: dns, node: pve1, serves: ['tcp 10.0.0.53:53'] }
  - { vmid: 102, name: web, node: pve2, serves: ['http 10.0.0.80:80'] }
  - { vmid: 103, name: db, node: pve3, serves: ['tcp 10.0.0.54:5432'] }
vms:
  - { vmid: 201, name: homeassistant, node: pve1, serves: ['http 10.0.0.21:8123'], agent: true }
backups:
  - { vmid: 101, age: 1h }
  - { vmid: 102, age: 1h }
  - { vmid: 103, age: 1h }
  - { vmid: 201, age: 1h }
jobs:
  - { id: nightly, vmids: [101, 102, 103, 201, 1000102] }
