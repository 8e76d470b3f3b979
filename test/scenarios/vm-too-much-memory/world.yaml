nodes: [{ name: pve1, memoryMiB: 65536 }, pve2, pve3]
memoryUse: 0.2
vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    memoryMiB: 24576
    config: { balloon: '0' }
backups:
  - { vmid: 201, age: 4h }
