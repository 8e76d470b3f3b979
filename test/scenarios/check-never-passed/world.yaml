containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: app, node: pve1, serves: ['http 10.0.0.102:80'] }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 102, age: 4h }
outside: ['10.0.0.1:53', '10.0.0.9:8007', '10.0.0.25:25']
