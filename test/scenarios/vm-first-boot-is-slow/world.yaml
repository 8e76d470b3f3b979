vms:
  - { vmid: 201, name: home, node: pve1, serves: ['http 10.0.0.201:8123 after 4m'] }
  - { vmid: 202, name: strict, node: pve1, serves: ['http 10.0.0.202:80 after 4m'] }
backups:
  - { vmid: 201, age: 4h }
  - { vmid: 202, age: 4h }
