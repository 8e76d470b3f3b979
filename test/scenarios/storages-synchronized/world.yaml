containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
storages:
  - { id: local, content: [rootdir, images] }
  - { id: near, type: pbs, content: [backup] }
  - { id: far, type: pbs, content: [backup] }
backups:
  - { vmid: 101, storage: near, age: 2h }
  - { vmid: 101, storage: far, age: 2h }
  - { vmid: 101, storage: near, age: 9h }
