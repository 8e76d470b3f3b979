storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true, export: nas }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
backups:
  - { vmid: 101, age: 4h }
others:
  attic:
    cluster: null
    nodes: [pve9]
    storages:
      - { id: tank, content: [rootdir, images] }
      - { id: backups, content: [backup], shared: true, export: nas }
    containers:
      - { vmid: 101, name: printer, node: pve9, storage: tank, serves: ['tcp 10.0.0.150:631'] }
