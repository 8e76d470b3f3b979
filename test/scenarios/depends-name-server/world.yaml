nameServer: 10.0.0.53
names: { plugs.invalid: 10.0.0.8 }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: dns, node: pve1, serves: ['dns 10.0.0.53:53'] }
backups:
  - { vmid: 101, age: 4h }
