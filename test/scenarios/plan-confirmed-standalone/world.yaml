cluster: null
nodes: [pve1]
storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true, export: nas }
containers:
  - { vmid: 101, name: web, node: pve1, onboot: false, serves: ['http 10.0.0.101:80'] }
backups:
  - { vmid: 101, age: 28h }
  - { vmid: 101, age: 4h }
others:
  cellar:
    cluster: null
    nodes: [pve2]
    storages:
      - { id: tank, content: [rootdir, images] }
      - { id: backups, content: [backup], shared: true, export: nas }
    containers:
      - { vmid: 102, name: db, node: pve2, storage: tank, onboot: false, serves: ['tcp 10.0.0.102:5432'] }
