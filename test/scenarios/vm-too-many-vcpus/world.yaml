nodes: [{ name: pve1, cpus: 16 }, { name: pve2, cpus: 4 }, { name: pve3, cpus: 8 }]
vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { sockets: '2', cores: '4', vcpus: '2' }
backups:
  - { vmid: 201, age: 4h }
