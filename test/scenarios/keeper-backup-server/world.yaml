onNodes: true
nodes: [pve1, pve2]
storages:
  - { id: local, content: [backup] }
  - { id: local-lvm, type: lvmthin, content: [rootdir, images] }
  - { id: proxwarden-pve1, path: /var/lib/local/proxwarden, content: [backup], nodes: [pve1] }
  - { id: proxwarden-pve2, path: /var/lib/local/proxwarden, content: [backup], nodes: [pve2] }
  - { id: pbs, type: pbs, content: [backup], server: 10.0.0.11 }
containers:
  - { vmid: 101, name: web, node: pve1, storage: local-lvm, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve2, storage: local-lvm, serves: ['tcp 10.0.0.102:5432'] }
jobs:
  - { id: nightly, storage: local }
  - { id: server, storage: pbs }
backups:
  - { vmid: 101, storage: local, age: 2h }
  - { vmid: 102, storage: local, age: 1h }
  - { vmid: 101, storage: pbs, age: 1h }
  - { vmid: 102, storage: pbs, age: 2h }
