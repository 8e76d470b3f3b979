cluster: null
nodes: [pve1]
drills: true
storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true, export: nas }
containers:
  - { vmid: 101, name: db, node: pve1, onboot: false, serves: ['tcp 10.0.0.102:5432'] }
vms:
  - { vmid: 201, name: web, node: pve1, onboot: false, agent: true, serves: ['http 10.0.0.201:80'] }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 201, age: 4h }
others:
  cellar:
    cluster: null
    nodes: [pve2]
    drills: true
    storages:
      - { id: tank, content: [rootdir, images] }
      - { id: nas, content: [backup], shared: true, export: nas }
