storages:
  - { id: local, content: [rootdir, images] }
  - { id: nas, content: [backup], shared: true }
  - { id: pbs, type: pbs, content: [backup], shared: true, server: 10.0.0.60 }
containers:
  - { vmid: 101, name: web, node: pve1, serves: ['http 10.0.0.101:80'] }
vms:
  - { vmid: 202, name: vault, node: pve1, agent: true, serves: ['tcp 10.0.0.60:8007'] }
backups:
  - { vmid: 101, age: 4h, storage: pbs }
