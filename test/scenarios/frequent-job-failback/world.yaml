vms:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'], diskMiB: 1500, agent: true }
storages:
  - { id: local, type: lvmthin, content: [rootdir, images] }
  - { id: pbs, type: pbs, content: [backup] }
backups:
  - { vmid: 101, storage: pbs, age: 2m }
jobs:
  - { id: frequent, storage: pbs, schedule: '*/1', prune: { keep-last: 3 } }
scheduler: quiet
