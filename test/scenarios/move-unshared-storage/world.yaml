storages:
  - { id: local, content: [rootdir, backup] }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
backups:
  - { vmid: 101, storage: local, age: 4h }
  - { vmid: 102, storage: local, age: 4h }
