containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'], diskMiB: 1000 }
  - { vmid: 110, name: files, node: pve2, diskMiB: 1000 }
storages:
  - { id: local, type: lvmthin, content: [rootdir, images] }
  - { id: pbs, type: pbs, content: [backup] }
backups:
  - { vmid: 101, storage: pbs, age: 2m }
jobs:
  - { id: frequent, storage: pbs, schedule: '*/2', prune: { keep-last: 3 } }
scheduler: quiet
