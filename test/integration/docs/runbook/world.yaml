containers:
  - { vmid: 101, name: dns, node: pve1, serves: ['tcp 10.0.0.53:53'] }
  - { vmid: 102, name: web, node: pve2, serves: ['http 10.0.0.80:80'] }
  - { vmid: 103, name: db, node: pve3, serves: ['tcp 10.0.0.54:5432'] }
backups:
  - { vmid: 101, age: 28h }
  - { vmid: 101, age: 4h }
  - { vmid: 102, age: 4h }
  - { vmid: 103, age: 4h }
drills: true
