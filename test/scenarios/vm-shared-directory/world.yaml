vms:
  - { vmid: 201, name: app, node: pve1, serves: ['http 10.0.0.201:80'], config: { virtiofs0: photos } }
backups:
  - { vmid: 201, age: 4h }
