cluster: null
nodes: [pve1]
storages:
  - { id: local, content: [rootdir, images] }
  - { id: pbs1, type: pbs, content: [backup], export: pbs1, server: 10.0.0.11 }
  - { id: pbs2, type: pbs, content: [backup], export: pbs2, server: 10.0.1.11 }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
backups:
  - { vmid: 101, storage: pbs1, age: 1h }
  - { vmid: 101, storage: pbs2, age: 4h }
jobs: [{ id: nightly, storage: pbs2, vmids: [101] }]
others:
  lab2:
    cluster: null
    nodes: [pve2]
    storages:
      - { id: local, content: [rootdir, images] }
      - { id: pbs1, type: pbs, content: [backup], export: pbs1, server: 10.0.0.11 }
      - { id: pbs2, type: pbs, content: [backup], export: pbs2, server: 10.0.1.11 }
    containers:
      - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
    backups:
      - { vmid: 102, storage: pbs1, age: 4h }
    jobs: [{ id: nightly, storage: pbs1, vmids: [102] }]
