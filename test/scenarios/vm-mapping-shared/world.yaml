vms:
  - { vmid: 201, name: app, node: pve1, serves: ['http 10.0.0.201:80'], config: { hostpci0: 'mapping=gpu' } }
  - { vmid: 202, name: app2, node: pve1, serves: ['http 10.0.0.202:80'], config: { hostpci0: 'mapping=gpu' } }
  - { vmid: 203, name: app3, node: pve1, serves: ['http 10.0.0.203:80'], config: { hostpci0: 'mapping=gpu' } }
backups:
  - { vmid: 201, age: 4h }
  - { vmid: 202, age: 4h }
  - { vmid: 203, age: 4h }
