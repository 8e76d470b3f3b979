containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
storages:
  - { id: local, content: [rootdir, images] }
  - { id: pbs, type: pbs, content: [backup] }
backups:
  - { vmid: 101, storage: pbs, age: 4h }
  - { vmid: 102, storage: pbs, age: 4h }
