containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true }
  - { id: pbs, type: pbs, content: [backup] }
backups:
  - { vmid: 101, storage: nas, age: 2h }
  - { vmid: 101, storage: pbs, age: 5h }
