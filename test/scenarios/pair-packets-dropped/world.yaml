cluster: null
nodes: [{ name: pve1, onbootDelay: 120 }]
rights: [Sys.Audit, Sys.AccessNetwork]
storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true, export: nas }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
backups:
  - { vmid: 101, age: 4h }
others:
  cellar:
    cluster: null
    nodes: [pve2]
    rights: [Sys.Audit, Sys.AccessNetwork]
    storages:
      - { id: local, content: [rootdir, images] }
      - { id: nas, content: [backup], shared: true, export: nas }
    containers:
      - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
    backups:
      - { vmid: 102, age: 4h }
