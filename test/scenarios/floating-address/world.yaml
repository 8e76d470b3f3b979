containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 110, name: dns, node: pve1, serves: ['tcp 10.0.0.110:53'] }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 110, age: 4h }
outside: ['10.0.0.1:53', '10.0.0.9:8007', '10.0.0.53:53']
