vms:
  - vmid: 201
    name: app
    node: pve1
    serves: ['http 10.0.0.201:80']
    config: { npu0: auto }
backups:
  - { vmid: 201, age: 4h }
