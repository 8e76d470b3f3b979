onNodes: true
nodes: [pve1, pve2]
storages:
  - { id: local, content: [backup], sizeMiB: 12288 }
  - { id: local-lvm, type: lvmthin, content: [rootdir, images] }
  - { id: proxwarden-pve1, path: /var/lib/local/proxwarden, content: [backup], nodes: [pve1], sizeMiB: 12288 }
  - { id: proxwarden-pve2, path: /var/lib/local/proxwarden, content: [backup], nodes: [pve2], sizeMiB: 12288 }
containers:
  - {
      vmid: 101,
      name: web,
      node: pve1,
      storage: local-lvm,
      serves: ['http 10.0.0.101:80'],
      diskMiB: 4000,
      usedMiB: 4000,
    }
  - { vmid: 102, name: db, node: pve2, storage: local-lvm, serves: ['tcp 10.0.0.102:5432'] }
  # Its archives fill pve2.
  - { vmid: 103, name: media, node: pve2, storage: local-lvm, diskMiB: 1000, usedMiB: 1000 }
jobs:
  - { id: nightly, storage: local, schedule: '21:00', prune: { keep-last: 2 } }
backups:
  - { vmid: 101, storage: local, age: 1h }
  - { vmid: 102, storage: local, age: 1h }
  - { vmid: 103, storage: local, age: 1h, count: 9, every: 24h }
