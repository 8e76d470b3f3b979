vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { hostpci0: 'mapping=gpu' }
  - { vmid: 202, name: games, node: pve2, config: { hostpci0: 'mapping=gpu' } }
backups:
  - { vmid: 201, age: 4h }
