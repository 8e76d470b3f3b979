vms:
  - { vmid: 201, name: home, node: pve1, serves: ['http 10.0.0.201:8123'] }
backups:
  - { vmid: 201, age: 4h }
