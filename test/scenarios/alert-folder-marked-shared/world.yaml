storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true, separate: true }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
  - { vmid: 103, name: dns, node: pve1, serves: ['tcp 10.0.0.103:53'] }
