vms:
  - { vmid: 201, name: wall, node: pve1, serves: ['http 10.0.0.201:80'], config: { net0: '' } }
backups:
  - { vmid: 201, age: 4h }
drills: true
