containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
  - { vmid: 103, name: dns, node: pve3, serves: ['dns 10.0.0.103:53'] }
  - { vmid: 104, name: mail, node: pve2, serves: ['tcp 10.0.0.104:25'] }
backups:
  - { vmid: 101, age: 4h }
