nodes: [{ name: pve1, secondIp: 10.10.10.11 }, { name: pve2, secondIp: 10.10.10.12 }, pve3]
storages:
  - { id: local, content: [rootdir] }
  - { id: nas, type: pbs, content: [backup], shared: true, server: 10.10.10.11 }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
  - { vmid: 102, name: db, node: pve2, serves: ['tcp 10.0.0.102:5432'] }
backups:
  - { vmid: 101, age: 4h }
  - { vmid: 102, age: 4h }
