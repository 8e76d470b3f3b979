containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
vms:
  - { vmid: 201, name: desk, node: pve1 }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 201, age: 4h, truncated: true }
