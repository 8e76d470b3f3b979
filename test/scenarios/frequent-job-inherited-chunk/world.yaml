containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'], diskMiB: 100 }
vms:
  - { vmid: 102, name: db, node: pve1, serves: ['tcp 10.0.0.102:5432'] }
storages:
  - { id: local, type: lvmthin, content: [rootdir, images] }
  - { id: pbs, type: pbs, content: [backup] }
backups:
  - { vmid: 101, storage: pbs, age: 2m, count: 300, every: 5m }
  - { vmid: 102, storage: pbs, age: 2m, count: 9, every: 5m }
drills: true
