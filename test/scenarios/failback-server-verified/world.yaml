containers:
  - { vmid: 101, name: web, node: pve1, diskMiB: 6000, usedMiB: 6000, serves: ['http 10.0.0.101:80'] }
storages:
  - { id: local, content: [rootdir, images], nodes: [pve1, pve2], sizeMiB: 10240 }
  - { id: pbs, type: pbs, content: [backup] }
backups:
  - { vmid: 101, storage: pbs, age: 4h }
