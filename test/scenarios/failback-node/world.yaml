storages:
  - { id: local, content: [rootdir, images] }
  - { id: pbs, type: pbs, content: [backup] }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
vms:
  - { vmid: 201, name: home, node: pve1, serves: ['http 10.0.0.201:8123'], pool: house }
replicated: [201]
drills: true
backups:
  - { vmid: 101, storage: pbs, age: 4h }
  - { vmid: 201, storage: pbs, age: 4h }
