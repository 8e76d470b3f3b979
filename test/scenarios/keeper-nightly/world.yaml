onNodes: true
nodes: [pve1, pve2]
storages:
  - { id: local, content: [backup] }
  - { id: local-lvm, type: lvmthin, content: [rootdir, images] }
  - { id: proxwarden-pve1, path: /var/lib/local/proxwarden, content: [backup], nodes: [pve1] }
  - { id: proxwarden-pve2, path: /var/lib/local/proxwarden, content: [backup], nodes: [pve2] }
containers:
  - { vmid: 101, name: web, node: pve1, storage: local-lvm, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve2, storage: local-lvm, serves: ['tcp 10.0.0.102:5432'] }
