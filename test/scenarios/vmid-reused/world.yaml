containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 150, name: shop, node: pve3, serves: ['http 10.0.0.150:80'], running: false }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 150, age: 4h }
