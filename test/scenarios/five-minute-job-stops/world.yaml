scheduler: quiet
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
storages:
  - { id: local, type: lvmthin, content: [rootdir, images] }
  - { id: pbs, type: pbs, content: [backup] }
  - { id: pbs-frequent, type: pbs, content: [backup] }
jobs:
  - { id: nightly, storage: pbs, prune: { keep-last: 7 } }
  - id: proxwarden-frequent
    storage: pbs-frequent
    schedule: '*/5'
    prune: { keep-last: 12, keep-hourly: 24, keep-daily: 7 }
    options: { pbs-change-detection-mode: metadata }
backups:
  - { vmid: 101, storage: pbs, age: 15h }
