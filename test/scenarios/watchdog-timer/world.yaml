vms:
  - { vmid: 201, name: nvr, node: pve2 }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
backups:
  - { vmid: 101, age: 4h }
